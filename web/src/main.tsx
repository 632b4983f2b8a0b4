import '@patternfly/react-core/dist/styles/base.css';
import { QueryClientProvider } from '@tanstack/react-query';
import { createRoot } from 'react-dom/client';
import { startLiveUpdates } from './api/live';
import { followOtherTabs, renewSession } from './api/login';
import { queryClient } from './api/queries';
import { session } from './api/session';
import { App } from './frame/app';
import { restorePreferences } from './frame/preferences';
import { prefetchStorages } from './views/storages/use-storages';
import './style/base.css';
import './style/frame.css';
import './style/panel.css';
import './style/parts.css';
import './style/table.css';

/** Drawing the page once with its answers is faster than drawing it again for each. */
const FIRST_ANSWERS_MS = 150;

addEventListener('focus', followOtherTabs);

void Promise.allSettled([restorePreferences(), startLiveUpdates(renewSession())]).then(async () => {
  if (session.get())
    await Promise.race([prefetchStorages(), new Promise((resolve) => setTimeout(resolve, FIRST_ANSWERS_MS))]);
  createRoot(document.getElementById('app') as HTMLElement).render(
    <QueryClientProvider client={queryClient}>
      <App />
    </QueryClientProvider>,
  );
});
