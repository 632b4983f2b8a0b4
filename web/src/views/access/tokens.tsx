import { path, request, useObstacle, useUser } from '../../api';
import type { Schema } from '../../api/types';
import {
  commentColumn,
  commentField,
  editAction,
  type Field,
  formAction,
  ItemList,
  named,
  nameField,
  removeAction,
  showSecret,
} from '../../parts/manage';
import { Named } from '../../parts/state';
import { expiryColumn, expiryField } from './expiry';
import { type User, useUsers } from './queries';
import { t } from './texts';
import { effectiveAction } from './users';

type Token = Schema<'TokenRow'> & { userid: string; id: string };
type Secret = Record<'full-tokenid' | 'value', string>;

export const tokensOf = ({ userid, tokens = [] }: User): Token[] =>
  tokens.map((token) => ({ ...token, userid, id: `${userid}!${token.tokenid}` }));

const reveal = (secret: Secret) =>
  showSecret(t('token'), t('secretHelp'), `PVEAPIToken=${secret['full-tokenid']}=${secret.value}`);

const fields = (): Field[] => [
  { name: 'privsep', label: t('separated'), kind: 'flag', initial: '1', help: t('separatedHelp') },
  expiryField(),
  commentField(),
];

function actionsOf(token: Token, obstacle?: string) {
  const { userid, tokenid, id } = token;
  const route = path`/access/users/${userid}/token/${tokenid}`;
  return [
    editAction(obstacle, id, {
      fields: fields(),
      current: token,
      deletes: true,
      command: ['token', 'set', userid, tokenid],
      run: (params) => request('PUT', route, params),
    }),
    effectiveAction(id),
    formAction(obstacle, {
      title: t('regenerate'),
      intro: t('secretEnds', { id }),
      danger: true,
      run: () => request<Secret>('PUT', route, { regenerate: true }).then(reveal),
    }),
    removeAction(obstacle, id, {
      intro: t('secretEnds', { id }),
      command: ['token', 'remove', userid, tokenid],
      run: () => request('DELETE', route),
    }),
  ];
}

export function Tokens({ isOwn }: { isOwn?: boolean }) {
  const self = useUser();
  const { data, error } = useUsers();
  const obstacle = useObstacle()({});
  const users = data?.filter(({ userid }) => !isOwn || userid === self);
  const add = formAction(obstacle, {
    title: t('addToken'),
    fields: [
      {
        name: 'userid',
        label: t('user'),
        options: named(users?.map(({ userid }) => userid)),
        initial: self,
        isKey: true,
        isLocal: true,
        when: () => !isOwn,
      },
      { ...nameField('tokenid'), isLocal: true },
      ...fields(),
    ],
    command: ['token', 'add'],
    run: (params, { userid = '', tokenid = '' }) =>
      request<Secret>('POST', path`/access/users/${userid}/token/${tokenid}`, params).then(reveal),
  });
  return (
    <ItemList<Token>
      title={t('tokens')}
      help={t('tokensHelp')}
      query={{ data: users?.flatMap(tokensOf), error }}
      rowKey={({ id }) => id}
      columns={[
        { title: t('token'), cell: ({ id }) => <Named name={id} /> },
        { title: t('permissions'), cell: ({ privsep }) => t(privsep ? 'itsOwn' : 'itsUsers') },
        expiryColumn(),
        commentColumn(),
      ]}
      buttons={[add]}
      isMinor={isOwn}
      actions={(token) => actionsOf(token, obstacle)}
    />
  );
}
