import { lazyView, type Page } from '../../frame/page';

export const separatePage: Page = {
  address: '/cluster/separate/:node',
  View: lazyView(() => import('./separate'), 'SeparatePage'),
  manual: 'howto/separate.html',
};
