// Whether a user could still give out permissions, by the rules of docs/reference/access.md.
import type { Schema } from '../../api/types';

export interface Rights {
  user: string;
  groups: string[];
  grants: Schema<'AclRow'>[];
  /** Their privileges, with commas. */
  roles: Record<string, string | undefined>;
}

/** Whoever has this on `/` can take back any change of the permissions. */
export function mayGrant({ user, groups, grants, roles }: Rights): boolean {
  const atRoot = grants.filter(({ path, roleid }) => path === '/' && roles[roleid] !== undefined);
  const own = atRoot.filter(({ type, ugid }) => type === 'user' && ugid === user);
  const held =
    own.length > 0 ? own : atRoot.filter(({ type, ugid }) => type === 'group' && groups.includes(ugid));
  return (
    user === 'root@pam' ||
    (held.every(({ roleid }) => roleid !== 'NoAccess') &&
      held.some(({ roleid }) => roles[roleid]?.includes('Permissions.Modify')))
  );
}
