// The one open dialog. It lives outside of the page, so it stays when the row that opened it goes.
import { Fragment, type ReactNode, useEffect } from 'react';
import { useLocation } from 'wouter';
import { createStore, useStore } from '../store';

type Render = (onClose: () => void) => ReactNode;

const shown = createStore<{ key: number; page: string; render: Render } | undefined>(undefined);
let opened = 0;

export const openDialog = (render: Render) => shown.set({ key: ++opened, page: location.pathname, render });

export function DialogHost() {
  const dialog = useStore(shown);
  const [path] = useLocation();
  useEffect(() => {
    if (shown.get()?.page !== location.pathname) shown.set(undefined);
  }, [path]);
  // A dialog may have opened the next one before it closes.
  const close = () => shown.get() === dialog && shown.set(undefined);
  return dialog && <Fragment key={dialog.key}>{dialog.render(close)}</Fragment>;
}
