import { path } from '../../api';
import { compareNames } from '../../i18n/format';
import { word } from '../../i18n/words';
import { DataTable, type Column } from '../../parts/data-table';
import { Loaded } from '../../parts/feedback';
import { Head } from '../../parts/head';
import { CopyButton } from '../../parts/same-as';
import { Named, StateText } from '../../parts/state';
import { PageSection } from '../../pf';
import { adaptersOf, shareState, type Adapter } from './adapters';
import { arrayPort } from './model';
import { usePorts } from './queries';
import { t } from './texts';

const Links = ({ links }: Adapter) =>
  [...links]
    .sort((a, b) => compareNames(arrayPort(a), arrayPort(b)))
    .map((link, index) => (
      <div key={index}>
        <StateText state={shareState(link.n_active, link.n_paths)}>
          {arrayPort(link)}{' '}
          <span className="dim">{t('pathsOf', { n: link.n_active, all: link.n_paths })}</span>
        </StateText>
      </div>
    ));

/** The ports of one node, or of all. */
export function PortTable({ node }: { node?: string }) {
  const columns: Column<Adapter>[] = [
    { title: word('node'), width: 12, cell: ({ node }) => <Named to={path`/nodes/${node}`} name={node} /> },
    {
      title: t('port'),
      cell: ({ name, address }) => (
        <Named
          name={name}
          what={
            address && (
              <>
                <code>{address}</code> <CopyButton text={address} />
              </>
            )
          }
        />
      ),
    },
    { title: word('state'), cell: ({ state, status }) => <StateText state={state}>{status}</StateText> },
    { title: t('sees'), cell: (adapter) => <Links {...adapter} /> },
  ];
  return (
    <Loaded query={usePorts()}>
      {(nodes) => (
        <DataTable
          label={t('ports')}
          columns={node ? columns.slice(1) : columns}
          rows={nodes.filter((own) => !node || own.node === node).flatMap(adaptersOf)}
          rowKey={({ node, name, address }) => [node, name, address].join()}
        />
      )}
    </Loaded>
  );
}

export const PortsPage = () => (
  <>
    <Head title={t('ports')} parent={{ label: 'SAN', to: '/san' }} />
    <PageSection>
      <PortTable />
    </PageSection>
  </>
);
