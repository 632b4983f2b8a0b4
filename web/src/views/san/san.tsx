import { useMemo } from 'react';
import { Link } from 'wouter';
import { useObstacle } from '../../api';
import { list, size } from '../../i18n/format';
import { ActionButton } from '../../parts/actions';
import { Empty, ErrorNote, Loaded } from '../../parts/feedback';
import { FilterBar, NoMatch } from '../../parts/filter';
import { Head } from '../../parts/head';
import { useQueryParam } from '../../parts/query';
import { Marks } from '../../parts/state';
import { PageSection } from '../../pf';
import { useRescan } from './lun-actions';
import { Matrix } from './matrix';
import { FEW_NODES } from './matrix-row';
import { arrayName } from './model';
import { PortTable } from './ports';
import { MODIFY, useSan } from './queries';
import { isShown, lunRows } from './rows';
import { SanIssues } from './san-issues';
import { t } from './texts';
import type { San } from './types';
import './san.css';

const Summary = ({ luns, nodes }: San) => (
  <>
    <span>
      {t('summary', {
        luns: t('luns', { n: luns.length }),
        arrays: list([...new Set(luns.map(arrayName))]),
        size: size(luns.reduce((sum, lun) => sum + lun.size, 0)),
      })}{' '}
      {t('answering', { n: nodes.filter((node) => node.online).length, all: nodes.length })}
    </span>
    <Link href="/san/groups">{t('groups')}</Link>
    <Link href="/san/ports">{t('ports')}</Link>
  </>
);

const Legend = ({ isByPath }: { isByPath: boolean }) => (
  <span className="legend" aria-hidden="true">
    <Marks of={['ok']}>{t(isByPath ? 'pathUp' : 'allPaths')}</Marks>
    {!isByPath && <Marks of={['warning']}>{t('somePaths')}</Marks>}
    <Marks of={['gone']}>{t(isByPath ? 'lost' : 'noPath')}</Marks>
    <Marks of={['off']}>{t('unknown')}</Marks>
  </span>
);

function Luns({ san }: { san: San }) {
  const [text] = useQueryParam('q');
  const [only] = useQueryParam('only');
  const all = useMemo(() => lunRows(san), [san]);
  const shown = all.filter((row) => isShown(row, text, only));
  const choices = (['', 'attention', 'free'] as const).map((value) => ({
    value,
    label: `${t(value || 'all')} ${all.filter((row) => isShown(row, '', value)).length}`,
  }));
  if (all.length === 0)
    return (
      <>
        <Empty title={t('none')}>{t('noneHelp')}</Empty>
        <PortTable />
      </>
    );
  return (
    <>
      <FilterBar label={t('filter')} placeholder={t('filterHint')} choices={choices}>
        <Legend isByPath={san.nodes.length <= FEW_NODES} />
      </FilterBar>
      {shown.length > 0 ? <Matrix luns={shown} nodes={san.nodes} /> : <NoMatch title={t('noMatch')} />}
    </>
  );
}

export function SanPage() {
  const query = useSan();
  const obstacle = useObstacle()(MODIFY);
  const rescan = useRescan();
  const actions = (
    <>
      <ActionButton
        variant="secondary"
        obstacle={obstacle}
        isLoading={rescan.isPending || undefined}
        onClick={() => rescan.mutate()}
      >
        {t('rescan')}
      </ActionButton>
      <ActionButton to="/storage/add/lun" obstacle={obstacle}>
        {t('use')}
      </ActionButton>
    </>
  );
  return (
    <>
      <Head title="SAN" actions={actions}>
        {!!query.data?.luns.length && <Summary {...query.data} />}
      </Head>
      <PageSection>
        <ErrorNote error={rescan.error} />
        <Loaded query={query}>
          {(san) => (
            <>
              <SanIssues san={san} />
              <Luns san={san} />
            </>
          )}
        </Loaded>
      </PageSection>
    </>
  );
}
