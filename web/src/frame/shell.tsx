import { Suspense, useEffect, useRef } from 'react';
import { useLocation } from 'wouter';
import { language } from '../i18n';
import { LiveRegion } from '../parts/announce';
import { DialogHost } from '../parts/dialog-host';
import { Loading } from '../parts/feedback';
import { MAIN_ID } from '../parts/virtual';
import { Page, PageSection } from '../pf';
import { StorageAnnouncer } from '../views/storages/announcer';
import { TaskBar } from '../views/tasks/task-bar';
import { Boundary } from './boundary';
import { Routes } from './routes';
import { Sidebar } from './sidebar';
import { Strips } from './strips';
import { t } from './texts';
import { TopBar } from './top-bar';

const focusMain = () => document.getElementById(MAIN_ID)?.focus({ preventScroll: true });

/** A new view starts at its top and gets the focus, unless the user moved within a view that stays. */
function useFocusOnNavigation(path: string) {
  const previous = useRef(path);
  useEffect(() => {
    const main = document.getElementById(MAIN_ID);
    if (previous.current !== path && !main?.contains(document.activeElement)) {
      main?.scrollTo(0, 0);
      focusMain();
    }
    previous.current = path;
  }, [path]);
}

export function Shell() {
  const [path] = useLocation();
  useFocusOnNavigation(path);
  return (
    <div className="shell">
      <button type="button" className="skip" onClick={focusMain}>
        {t('skip')}
      </button>
      <Strips />
      <Page
        masthead={<TopBar />}
        sidebar={<Sidebar />}
        mainContainerId={MAIN_ID}
        isManagedSidebar
        isContentFilled
      >
        <Boundary path={path}>
          <Suspense
            fallback={
              <PageSection>
                <Loading />
              </PageSection>
            }
          >
            <Routes />
          </Suspense>
        </Boundary>
      </Page>
      <TaskBar />
      <DialogHost />
      <LiveRegion />
      <StorageAnnouncer key={language.get()} />
    </div>
  );
}
