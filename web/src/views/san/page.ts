import { lazyView, type Page } from '../../frame/page';
import { countOf } from '../problems/use-troubles';

export const sanPage: Page = {
  address: '/san',
  View: lazyView(() => import('./san'), 'SanPage'),
  label: () => 'SAN',
  sidebar: { position: 20, useAttention: countOf('/san') },
  privilege: 'Sys.Audit',
  manual: 'howto/web.html#san',
};

export const portsPage: Page = {
  address: '/san/ports',
  View: lazyView(() => import('./ports'), 'PortsPage'),
  manual: 'howto/web.html#san',
};

export const groupsPage: Page = {
  address: '/san/groups',
  View: lazyView(() => import('./groups'), 'GroupsPage'),
  manual: 'howto/web.html#san',
};

export const lunPage: Page = {
  address: '/san/:wwid',
  View: lazyView(() => import('./lun'), 'LunPage'),
  manual: 'howto/web.html#san',
};
