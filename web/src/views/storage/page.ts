import type { Page } from '../../frame/page';
import { LazyStoragePage } from './lazy-page';

export const storagePage: Page = {
  address: '/storage/:id/:tab?/:volume?',
  View: LazyStoragePage,
};

export const storageOnNodePage: Page = {
  address: '/nodes/:node/:id/:tab?/:volume?',
  View: LazyStoragePage,
};
