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
import { NoAdminKey, NoCeph } from './no-ceph';
import { CreatePoolButton } from './pool-dialogs';
import { useHealth } from './sources';
import { t } from './texts';
import { useCeph } from './use-ceph';

export function CephPage() {
  const { source, chooser, search } = useCeph();
  const { health, time = 0, error = null } = useHealth(source);
  const { data: rows = [] } = useStorageRows();
  if (!source) return <NoCeph />;
  const [state, sentence] = verdict(
    health?.checks ?? [],
    rows.filter((row) => source.storages.includes(row.storage)),
  );
  return (
    <>
      <Head
        title="Ceph"
        actions={
          <>
            {chooser}
            <CreatePoolButton storage={source.storage} variant="secondary" />
          </>
        }
      >
        {health && !error && (
          <>
            <StateText state={state}>{sentence}</StateText>
            <code>{health.status}</code>
          </>
        )}
        {error && <StateText state="failed">{t('unread')}</StateText>}
        {health && error && (
          <StateText state="off">
            {t('lastKnown')} <Ago time={time} />
          </StateText>
        )}
        <Link href={`/ceph/pools${search}`}>{t('pools')}</Link>
      </Head>
      <PageSection>
        {source.admin === 0 && <NoAdminKey />}
        <Loaded query={{ data: health, error }}>
          {(data) => (
            <div className={error ? 'two is-stale' : 'two'}>
              <Checks key={source.storage} checks={data.checks} storage={source.storage} isStale={!!error} />
              <Figures source={source} health={data} />
            </div>
          )}
        </Loaded>
      </PageSection>
    </>
  );
}
