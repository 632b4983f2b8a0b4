import { lazyView, type Page } from '../../frame/page';
import { translated } from '../../i18n';

export const guestsPage = {
  address: '/guests',
  View: lazyView(() => import('./guests'), 'GuestsPage'),
  label: translated(['Guests', 'Gäste', '客户机', 'Гостьові машини']),
  sidebar: { position: 40 },
  manual: 'howto/guests.html',
} satisfies Page;

export const guestPage = {
  address: '/guests/:id',
  View: lazyView(() => import('./guest'), 'GuestPage'),
  manual: 'howto/web.html#guests',
} satisfies Page;
