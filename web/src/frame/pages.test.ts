import { createElement } from 'react';
import { renderToString } from 'react-dom/server';
import { expect, test } from 'vitest';
import { Router } from 'wouter';
import { menuAddress, PAGES, SIDEBAR, useCurrentPage, USER_MENU } from './pages';

function Where() {
  const { page, manual } = useCurrentPage();
  return `${page?.address ?? 'nowhere'} ${manual ?? ''}`.trim();
}

const open = (address: string) =>
  renderToString(createElement(Router, { ssrPath: address, children: createElement(Where) }));

test.each([
  ['/storage', '/storage'],
  ['/storage/st/volumes/a', '/storage/:id/:tab?/:volume?'],
  ['/storage/st/drain', '/storage/:id/drain howto/move.html#drain-a-storage'],
  ['/storage/add/drain', '/storage/:id/drain howto/move.html#drain-a-storage'],
  ['/storage/add/lun', '/storage/add/lun'],
  ['/storage/add/nfs', '/storage/add/:type'],
  ['/nodes/n1', '/nodes/:node howto/operate.html'],
  ['/nodes/n1/st', '/nodes/:node/:id/:tab?/:volume?'],
  ['/san/ports', '/san/ports howto/web.html#san'],
  ['/san/3600', '/san/:wwid howto/web.html#san'],
  ['/access/users', '/access/:tab? howto/access.html'],
  ['/access/realms', '/access/:tab? howto/access.html'],
  ['/cluster', '/cluster/:tab? howto/operate.html'],
  ['/cluster/links', '/cluster/:tab? howto/cluster.html'],
  ['/cluster/separate/n1', '/cluster/separate/:node howto/separate.html'],
  ['/no/such/page', 'nowhere'],
])('%s opens its page and its help', (address, expected) => {
  expect(open(address)).toBe(expected);
});

test('each entry of a menu leads to its own page', () => {
  expect(SIDEBAR.slice(0, 3).map(({ page }) => page.label?.())).toEqual(['Storage', 'SAN', 'Ceph']);
  for (const page of [...SIDEBAR.map((entry) => entry.page), ...USER_MENU])
    expect(open(menuAddress(page)).split(' ')[0]).toBe(page.address);
});

test('the declarations are complete, and do not collide', () => {
  const needLabels = PAGES.filter((page) => page.sidebar ?? page.isInUserMenu ?? page.privilege);
  expect(needLabels.filter((page) => !page.label)).toEqual([]);
  expect(new Set(PAGES.map(({ address }) => address.replace(/:\w+/g, ':'))).size).toBe(PAGES.length);
  expect(new Set(SIDEBAR.map(({ position }) => position)).size).toBe(SIDEBAR.length);
});
