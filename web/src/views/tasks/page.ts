import { lazyView, type Page } from '../../frame/page';
import { word } from '../../i18n/words';
import { useTaskAttention } from './queries';

export const tasksPage: Page = {
  address: '/tasks/:upid?',
  View: lazyView(() => import('./tasks'), 'Tasks'),
  label: () => word('tasks'),
  sidebar: { position: 60, useAttention: useTaskAttention },
};
