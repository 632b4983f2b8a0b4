import { type ReactNode, use } from 'react';
import { Link, useLocation } from 'wouter';
import { path, useCluster } from '../api';
import { word } from '../i18n/words';
import { StateIcon } from '../parts/state';
import { Ago } from '../parts/time';
import { PageContext, PageSidebar, PageSidebarBody } from '../pf';
import { About } from './about';
import type { SidebarEntry } from './page';
import { menuAddress, SIDEBAR } from './pages';
import { t } from './texts';

/** Below PatternFly's xl breakpoint the sidebar covers the page. */
const coversPage = () => !matchMedia('(min-width: 75rem)').matches;

function Entry({ to, isAway, children }: { to: string; isAway?: boolean; children: ReactNode }) {
  const [current] = useLocation();
  const { onSidebarToggle } = use(PageContext);
  return (
    <li>
      <Link
        href={to}
        className={isAway ? 'is-away' : undefined}
        aria-current={`${current}/`.startsWith(`${to}/`) ? 'page' : undefined}
        onClick={() => coversPage() && onSidebarToggle()}
      >
        {children}
      </Link>
    </li>
  );
}

function Count({ useAttention }: Required<Pick<SidebarEntry, 'useAttention'>>) {
  const attention = useAttention();
  if (!attention?.count) return null;
  return (
    <span className="count">
      <StateIcon state={attention.state} />
      <span className="pf-v6-screen-reader">{word('needsAttention')}:</span>
      {attention.count}
    </span>
  );
}

function Offline({ since }: { since: number | undefined }) {
  return (
    <span className="count">
      {word('offline')}
      {since && (
        <>
          , <Ago time={since} />
        </>
      )}
    </span>
  );
}

export function Sidebar() {
  const { nodes } = useCluster();
  const { isSidebarOpen } = use(PageContext);
  return (
    <PageSidebar inert={!isSidebarOpen}>
      <PageSidebarBody>
        <nav className="places" aria-label={t('views')}>
          <b id="datacenter">{t('datacenter')}</b>
          <ul aria-labelledby="datacenter">
            {SIDEBAR.map(({ page, useAttention }) => (
              <Entry key={page.address} to={menuAddress(page)}>
                {page.label?.()}
                {useAttention && <Count useAttention={useAttention} />}
              </Entry>
            ))}
          </ul>
          <b id="nodes">{word('nodes')}</b>
          <ul aria-labelledby="nodes">
            {nodes.map(({ name, online, since }) => (
              <Entry key={name} to={path`/nodes/${name}`} isAway={!online}>
                {name}
                {!online && <Offline since={since} />}
              </Entry>
            ))}
          </ul>
          <About />
        </nav>
      </PageSidebarBody>
    </PageSidebar>
  );
}
