import type { Page } from '../../frame/page';
import { word } from '../../i18n/words';
import { countOf } from '../problems/use-troubles';
import { Storages } from './storages';

/** The first page after the login: its code is not loaded separately. */
export const storagesPage: Page = {
  address: '/storage',
  View: Storages,
  label: () => word('storage'),
  sidebar: { position: 10, useAttention: countOf() },
};
