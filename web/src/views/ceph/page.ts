import { lazyView, type Page } from '../../frame/page';
import { countOf } from '../problems/use-troubles';

export const cephPage: Page = {
  address: '/ceph',
  View: lazyView(() => import('./ceph'), 'CephPage'),
  label: () => 'Ceph',
  sidebar: { position: 30, useAttention: countOf('/ceph') },
  manual: 'howto/web.html#ceph',
};

export const poolsPage: Page = {
  address: '/ceph/pools',
  View: lazyView(() => import('./pools'), 'PoolsPage'),
  manual: 'howto/web.html#ceph',
};
