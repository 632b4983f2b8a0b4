import { path, request, useApi, useUser } from '../../api';
import type { Permissions } from '../../api/permissions';
import { now } from '../../i18n/format';
import { word } from '../../i18n/words';
import { Loaded } from '../../parts/feedback';
import {
  commentColumn,
  commentField,
  editAction,
  Enabled,
  enabledField,
  type Field,
  formAction,
  ItemList,
  named,
  removeAction,
  showResult,
  spaced,
  type Values,
} from '../../parts/manage';
import { Fact } from '../../parts/section';
import { Named, StateText } from '../../parts/state';
import { splitList } from '../storages/names';
import { expiryColumn, expiryField, hasExpired } from './expiry';
import { checkRepeated, passwordFields, usePasswordAction } from './password';
import { useLockout } from './lockout';
import { tellPrivileges } from './privileges';
import { useGroups, useObstacleAnywhere, type User, useRealms, useUsers } from './queries';
import { realmText, t } from './texts';

const isLockedOut = (user: User) => !!user['totp-locked'] || (user['tfa-locked-until'] ?? 0) > now();

const Effective = ({ userid }: { userid: string }) => (
  <Loaded query={useApi<Permissions>('/access/permissions', { userid })}>
    {(permissions) =>
      Object.keys(permissions).length === 0 ? (
        t('noPrivileges')
      ) : (
        <dl className="facts">
          {Object.entries(permissions).map(([where, own]) => (
            <Fact key={where} term={where}>
              {tellPrivileges(Object.keys(own)) || word('none')}
            </Fact>
          ))}
        </dl>
      )
    }
  </Loaded>
);

export const effectiveAction = (userid: string) => ({
  label: t('showPrivileges'),
  run: () => showResult(t('privilegesOf', { userid }), <Effective userid={userid} />),
});

const useFields = (): Field[] => [
  {
    name: 'groups',
    label: t('groups'),
    kind: 'many',
    options: named(useGroups().data?.map(({ groupid }) => groupid)),
  },
  { name: 'firstname', label: t('firstName'), isHalf: true },
  { name: 'lastname', label: t('lastName'), isHalf: true },
  { name: 'email', label: t('email') },
  expiryField(),
  commentField(),
  enabledField('enable'),
];

function useAdd(obstacle?: string) {
  const realms = (useRealms().data ?? []).map(({ realm, type }) => ({
    value: realm,
    label: realmText.has(type) ? `${realmText(type)} (${realm})` : realm,
  }));
  return formAction(obstacle, {
    title: t('addUser'),
    fields: [
      { name: 'userid', label: word('name'), isRequired: true },
      {
        name: 'realm',
        label: t('realm'),
        options: realms,
        initial: 'pve',
        isLocal: true,
        help: t('realmHelp'),
      },
      ...passwordFields({ when: ({ realm }) => realm === 'pve' }),
      ...useFields().map((field) => ({ ...field, isAdvanced: field.name !== 'groups' })),
    ],
    suggest({ userid = '' }): Values {
      const named = realms.find(({ value }) => userid.trim().endsWith(`@${value}`));
      return named ? { realm: named.value } : {};
    },
    check(values) {
      const { userid = '', realm } = values;
      const other = realms.find(({ value }) => value !== realm && userid.trim().endsWith(`@${value}`));
      if (other) return t('otherRealm', { realm: other.value });
      return realm === 'pve' ? checkRepeated(values) : undefined;
    },
    run: ({ userid = '', ...params }, { realm }) =>
      request('POST', '/access/users', {
        ...params,
        userid: userid.endsWith(`@${realm}`) ? userid : `${userid}@${realm}`,
      }),
  });
}

function useActions(obstacle?: string) {
  const self = useUser();
  const fields = useFields();
  const changePassword = usePasswordAction();
  const lockout = useLockout();
  const checkOwn = ({ enable, expire, groups }: Record<string, string>) =>
    enable === '0' || hasExpired({ expire: Number(expire) })
      ? t('ownAccount')
      : lockout(() => ({ groups: splitList(groups) }));
  return (user: User) => {
    const { userid } = user;
    const unlock = formAction(obstacle, {
      title: t('unlock'),
      intro: t('unlockHelp', { userid }),
      command: ['user', 'tfa', 'unlock', userid],
      run: () => request('PUT', path`/access/users/${userid}/unlock-tfa`),
    });
    return [
      editAction(obstacle, userid, {
        fields,
        current: user,
        check: userid === self ? checkOwn : undefined,
        command: ['user', 'set', userid],
        run: (params) => request('PUT', path`/access/users/${userid}`, params),
      }),
      changePassword(userid, userid === self ? undefined : obstacle),
      effectiveAction(userid),
      ...(isLockedOut(user) ? [unlock] : []),
      removeAction(
        userid === 'root@pam' ? t('builtIn') : userid === self ? t('ownAccount') : obstacle,
        userid,
        {
          intro: t('removeUser'),
          command: ['user', 'remove', userid],
          run: () => request('DELETE', path`/access/users/${userid}`),
        },
      ),
    ];
  };
}

export function Users() {
  const obstacle = useObstacleAnywhere('/access/groups', 'User.Modify');
  return (
    <ItemList<User>
      title={t('users')}
      help={t('usersHelp')}
      query={useUsers()}
      rowKey={({ userid }) => userid}
      columns={[
        {
          title: t('user'),
          cell: (user) => (
            <Named name={user.userid} what={[user.firstname, user.lastname, user.email].join(' ').trim()} />
          ),
        },
        {
          title: word('state'),
          cell: (user) =>
            isLockedOut(user) ? (
              <StateText state="warning">{t('lockedOut')}</StateText>
            ) : (
              <Enabled is={!!user.enable && !hasExpired(user)} />
            ),
        },
        { title: t('groups'), cell: ({ groups }) => spaced(groups) },
        expiryColumn(),
        commentColumn(),
      ]}
      buttons={[useAdd(obstacle)]}
      actions={useActions(obstacle)}
    />
  );
}
