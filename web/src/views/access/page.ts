import { lazyView, type Page } from '../../frame/page';
import { translated } from '../../i18n';

export const accessPage = {
  address: '/access/:tab?',
  View: lazyView(() => import('./access'), 'AccessPage'),
  label: translated(['Access', 'Zugriff', '访问控制', 'Доступ']),
  sidebar: { position: 80 },
  manual: ({ tab }) => (tab === 'realms' || tab === 'factors' ? 'howto/access.html' : 'howto/access.html'),
} satisfies Page;

export const accountPage = {
  address: '/account',
  View: lazyView(() => import('./access'), 'AccountPage'),
  label: translated(['My account', 'Mein Konto', '我的账户', 'Мій обліковий запис']),
  isInUserMenu: true,
  manual: 'howto/access.html',
} satisfies Page;
