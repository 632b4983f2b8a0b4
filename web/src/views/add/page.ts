import { lazyView, type Page } from '../../frame/page';

export const addStoragePage: Page = {
  address: '/storage/add/:type',
  View: lazyView(() => import('./add'), 'AddStorage'),
};
