import { Link } from 'wouter';
import { Loaded } from '../../parts/feedback';
import { Head } from '../../parts/head';
import { StateText } from '../../parts/state';
import { Ago } from '../../parts/time';
import { PageSection } from '../../pf';
import { useStorageRows } from '../storages/use-storages';
import { Checks } from './checks';
import { Figures } from './figures';
import { verdict } from './model';
import { NoCeph } from './no-ceph';
import { CreatePoolButton } from './pool-dialogs';
import { t } from './texts';
import { useCeph } from './use-ceph';

export function CephPage() {
  const { source, chooser, health, search } = useCeph();
  const { data: rows = [] } = useStorageRows();
  if (!source) return <NoCeph />;
  const [state, sentence] = verdict(
    health.data?.checks ?? [],
    rows.filter((row) => source.storages.includes(row.storage)),
  );
  return (
    <>
      <Head
        title="Ceph"
        actions={
          <>
            {chooser}
            <CreatePoolButton key={source.storage} storage={source.storage} variant="secondary" />
          </>
        }
      >
        {health.isSuccess && <StateText state={state}>{sentence}</StateText>}
        {health.isRefetchError && (
          <StateText state="off">
            {t('lastKnown')} <Ago time={health.dataUpdatedAt / 1000} />
          </StateText>
        )}
        <Link href={`/ceph/pools${search}`}>{t('pools')}</Link>
      </Head>
      <PageSection>
        <Loaded query={health}>
          {(data) => (
            <div className={health.isError ? 'two is-stale' : 'two'}>
              <Checks key={source.storage} checks={data.checks} storage={source.storage} />
              <Figures source={source} health={data} />
            </div>
          )}
        </Loaded>
      </PageSection>
    </>
  );
}
