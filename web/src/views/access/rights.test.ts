import { expect, test } from 'vitest';
import { mayGrant, type Rights } from './rights';

const grant = (ugid: string, roleid: string) =>
  ({ path: '/', type: ugid.includes('@') ? 'user' : 'group', ugid, roleid, propagate: 1 }) as const;
const roles = { Boss: 'Permissions.Modify,Sys.Audit', Looker: 'Sys.Audit', NoAccess: '' };
const boss = grant('admins', 'Boss');

test.each<[string, Partial<Rights>, boolean]>([
  ['by a group', {}, true],
  ['after leaving it', { groups: [] }, false],
  ['without the role', { roles: {} }, false],
  ['with an own role, which replaces it', { grants: [boss, grant('ann@pve', 'Looker')] }, false],
  ['with a second role of the group', { grants: [boss, grant('admins', 'Looker')] }, true],
  ['with NoAccess', { grants: [boss, grant('admins', 'NoAccess')] }, false],
  ['as root', { user: 'root@pam', grants: [] }, true],
])('who may grant: %s', (_, change, expected) => {
  expect(mayGrant({ user: 'ann@pve', groups: ['admins'], grants: [boss], roles, ...change })).toBe(expected);
});
