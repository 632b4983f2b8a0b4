import '@patternfly/react-core/dist/styles/base.css';
import { QueryClientProvider } from '@tanstack/react-query';
import { createRoot } from 'react-dom/client';
import { followOtherTabs, renewSession } from './api/login';
import { queryClient } from './api/queries';
import { App } from './frame/app';
import { restorePreferences } from './frame/preferences';
import './style/base.css';
import './style/frame.css';
import './style/panel.css';
import './style/parts.css';
import './style/table.css';

addEventListener('focus', followOtherTabs);

void Promise.allSettled([restorePreferences(), renewSession()]).then(() =>
  createRoot(document.getElementById('app') as HTMLElement).render(
    <QueryClientProvider client={queryClient}>
      <App />
    </QueryClientProvider>,
  ),
);
