// Changes that their author could not take back are refused. Another administrator can still make them.
import { useApi, useUser } from '../../api';
import type { Answer, Schema } from '../../api/types';
import { splitList } from '../storages/names';
import { useRealms, useRoles, useUsers } from './queries';
import { mayGrant, type Rights } from './rights';
import { t } from './texts';

/** Returns a function that tells why a change of the rights is refused. */
export function useLockout() {
  const user = useUser();
  const rights: Rights = {
    user,
    groups: splitList(useUsers().data?.find(({ userid }) => userid === user)?.groups),
    grants: useApi<Rights['grants']>('/access/acl').data ?? [],
    roles: Object.fromEntries(useRoles().data?.map(({ roleid, privs }) => [roleid, privs ?? '']) ?? []),
  };
  return (change: (before: Rights) => Partial<Rights>) =>
    mayGrant(rights) && !mayGrant({ ...rights, ...change(rights) }) ? t('ownAccount') : undefined;
}

/** What the user's next login depends on. */
export function useOwnLogin() {
  const user = useUser();
  const realm = useRealms().data?.find(({ realm }) => user.endsWith(`@${realm}`));
  const own = useApi<Answer<'/access/tfa'>>('/access/tfa').data?.find(({ userid }) => userid === user);
  const apps = own?.entries.filter(({ type, enable }) => type === 'totp' && enable) ?? [];
  return {
    realm: realm?.realm,
    hasApp: apps.length > 0,
    needs: ({ userid, id }: Schema<'SecondFactor'> & { userid: string }) =>
      !!realm?.tfa && userid === user && apps.length === 1 && apps[0]?.id === id,
  };
}
