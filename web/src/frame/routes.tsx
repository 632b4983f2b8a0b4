import { Link, Redirect, Route, useLocation } from 'wouter';
import { word } from '../i18n/words';
import { Head } from '../parts/head';
import { Needs } from './needs';
import { useCurrentPage } from './pages';
import { t } from './texts';

/** The view that belongs to the current address. */
export function Routes() {
  const [address] = useLocation();
  const { page } = useCurrentPage();
  if (address === '/') return <Redirect to="/storage" replace />;
  if (!page)
    return (
      <Head title={t('notFound')}>
        <Link href="/storage">{word('storage')}</Link>
      </Head>
    );
  return (
    <Route path={page.address}>
      {page.privilege ? (
        <Needs privilege={page.privilege} title={page.label?.() ?? ''}>
          <page.View />
        </Needs>
      ) : (
        <page.View />
      )}
    </Route>
  );
}
