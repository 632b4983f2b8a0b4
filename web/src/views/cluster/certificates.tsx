import { path, request, useApiEach, useCluster, useObstacle } from '../../api';
import type { Schema } from '../../api/types';
import { dateTime, DAY, now } from '../../i18n/format';
import { word } from '../../i18n/words';
import { formAction, ItemList } from '../../parts/manage';
import { useQueryParam } from '../../parts/query';
import { Fact } from '../../parts/section';
import { Named, StateText } from '../../parts/state';
import { s } from './setup-texts';

type Certificate = Schema<'Certificate'>;

interface Row {
  node: string;
  all?: Certificate[];
  active?: Certificate;
  error?: string;
}

function Validity({ row: { active, error } }: { row: Row }) {
  if (!active)
    return (
      error && (
        <StateText state="off" why={error}>
          {word('unknown')}
        </StateText>
      )
    );
  const left = active.notafter - now();
  const state = left < 0 ? 'failed' : left < 14 * DAY ? 'warning' : 'ok';
  return (
    <StateText state={state} why={<time>{s('until', { time: dateTime(active.notafter) })}</time>}>
      {s(({ failed: 'expired', warning: 'expiring', ok: 'valid' } as const)[state])}
    </StateText>
  );
}

function details({ active, all }: Row) {
  const authority = all?.find(({ filename }) => filename === 'ca.crt');
  return (
    active && (
      <dl className="facts">
        <Fact term={s('subject')}>{active.subject}</Fact>
        <Fact term={s('issuer')}>{active.issuer}</Fact>
        <Fact term={s('fingerprint')}>
          <code>{active.fingerprint}</code>
        </Fact>
        <Fact term={s('authority')}>
          {authority && (
            <a download="ca.crt" href={path`data:application/x-pem-file,${authority.pem}`}>
              ca.crt
            </a>
          )}
        </Fact>
      </dl>
    )
  );
}

function actionsOf({ node, all }: Row, obstacle?: string) {
  const route = path`/nodes/${node}/certificates/custom`;
  const hasCustom = !!all?.some(({ filename }) => filename === 'custom.pem');
  const upload = formAction(obstacle, {
    title: s(hasCustom ? 'replaceCertificate' : 'useCertificate'),
    intro: s('certificateHelp', { node }),
    fields: [
      { name: 'certificates', label: s('chain'), kind: 'file', isRequired: true },
      { name: 'key', label: s('key'), kind: 'file', isRequired: true },
    ],
    run: (params) => request('POST', route, { ...params, force: hasCustom }),
  });
  const remove = formAction(obstacle, {
    title: s('removeCertificate'),
    intro: s('removeCertificateHelp', { node }),
    danger: true,
    command: ['cert', 'remove', '--node', node],
    run: () => request('DELETE', route),
  });
  return hasCustom ? [upload, remove] : [upload];
}

export function Certificates() {
  const { nodes } = useCluster();
  const obstacle = useObstacle();
  const [open, setOpen] = useQueryParam('open');
  const answers = useApiEach<Certificate[]>(nodes.map(({ name }) => path`/nodes/${name}/certificates/info`));
  const rows = nodes.map(({ name }, index): Row => {
    const { data, error } = answers[index] ?? {};
    return {
      node: name,
      all: data,
      active: data?.find(({ active, filename }) => active && filename !== 'ca.crt'),
      error: error?.message,
    };
  });
  return (
    <ItemList
      title={s('certificates')}
      help={s('certificatesHelp')}
      query={{ data: rows, error: null }}
      rowKey={({ node }) => node}
      columns={[
        { title: word('node'), width: 14, cell: ({ node }) => <Named name={node} /> },
        { title: word('state'), cell: (row) => <Validity row={row} /> },
        {
          title: s('certificate'),
          cell: ({ active }) => active && s(active.filename === 'custom.pem' ? 'custom' : 'automatic'),
        },
        { title: s('names'), width: 32, wideOnly: true, cell: ({ active }) => active?.san.join(', ') },
      ]}
      details={details}
      openKey={open}
      onOpen={setOpen}
      actions={(row) =>
        actionsOf(
          row,
          obstacle({ privilege: 'Sys.Modify', path: `/nodes/${row.node}`, node: row.node, readOnly: true }),
        )
      }
    />
  );
}
