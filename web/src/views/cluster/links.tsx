import { path, request, useApi, useCluster } from '../../api';
import type { Answer } from '../../api/types';
import { list } from '../../i18n/format';
import { word } from '../../i18n/words';
import { editAction, type Field, formAction, ItemList, removeAction, type Values } from '../../parts/manage';
import { Fact } from '../../parts/section';
import { Named, StateText } from '../../parts/state';
import { Alone, useRootObstacle } from './members';
import { s } from './setup-texts';

type Ends = Answer<'/cluster/config/links'>;

const NUMBERS = [0, 1, 2, 3, 4, 5, 6, 7];

const linksOf = (all: Ends) =>
  NUMBERS.map((n) => ({ n, name: s('link', { n }), ends: all.filter(({ link }) => link === n) })).filter(
    ({ ends }) => ends.length > 0,
  );

function LinkState({ ends }: { ends: Ends }) {
  const cut = ends.filter(({ connected }) => !connected).map(({ node }) => node);
  return (
    <StateText state={cut.length > 0 ? 'gone' : 'ok'}>
      {cut.length > 0 ? s('notConnected', { nodes: list(cut) }) : s('connected')}
    </StateText>
  );
}

export function Links() {
  const { name: cluster, nodes, local } = useCluster();
  const obstacle = useRootObstacle();
  // No event tells that one of several links is down.
  const { data, error } = useApi<Ends>(cluster && '/cluster/config/links', {}, { refetchInterval: 5000 });
  const links = data && linksOf(data);
  const next = NUMBERS.find((n) => !data?.some(({ link }) => link === n)) ?? -1;
  const fields: Field[] = [
    ...nodes.map(({ name }) => ({
      name: `@${name}`,
      label: s('addressOf', { name }),
      isRequired: true,
      isLocal: true,
    })),
    { name: 'priority', label: s('priority'), kind: 'number', help: s('priorityHelp') },
  ];
  const derive = (values: Values) => ({
    addresses: nodes.map(({ name }) => `${name}=${values[`@${name}`]}`).join(),
  });
  const add = formAction(next < 0 ? s('noMoreLinks') : obstacle, {
    title: s('addLink'),
    intro: s('linkHelp'),
    fields,
    derive,
    command: ['cluster', 'link', 'add', String(next)],
    run: (params) => request('POST', path`/cluster/config/links/${next}`, params),
  });
  if (!cluster) return <Alone />;
  return (
    <ItemList
      title={s('links')}
      help={s('linksHelp', { local })}
      query={{ data: links, error }}
      rowKey={({ name }) => name}
      columns={[
        { title: word('name'), cell: ({ name }) => <Named name={name} /> },
        { title: word('state'), cell: ({ ends }) => <LinkState ends={ends} /> },
        {
          title: s('addresses'),
          width: 35,
          cell: ({ ends }) => (
            <dl className="facts">
              {ends.map(({ node, address }) => (
                <Fact key={node} term={node}>
                  {address}
                </Fact>
              ))}
            </dl>
          ),
        },
        { title: s('priority'), wideOnly: true, cell: ({ ends }) => ends[0]?.priority },
      ]}
      buttons={links && [add]}
      actions={({ n, name, ends }) => [
        editAction(obstacle, name, {
          intro: s('linkHelp'),
          fields,
          derive,
          current: {
            priority: ends[0]?.priority,
            ...Object.fromEntries(ends.map(({ node, address }) => [`@${node}`, address])),
          },
          command: ['cluster', 'link', 'set', String(n)],
          run: (params) => request('PUT', path`/cluster/config/links/${n}`, params),
        }),
        removeAction(links?.length === 1 ? s('lastLink') : obstacle, name, {
          intro: s('removeLink'),
          command: ['cluster', 'link', 'remove', String(n)],
          run: () => request('DELETE', path`/cluster/config/links/${n}`),
        }),
      ]}
    />
  );
}
