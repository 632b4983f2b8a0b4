import { Link, Redirect, Route, Switch } from 'wouter';
import { word } from '../i18n/words';
import { Head } from '../parts/head';
import { Storages } from '../views/storages/storages';
import { t } from './texts';

/** The first route that matches wins. */
export const Routes = () => (
  <Switch>
    <Route path="/">
      <Redirect to="/storage" replace />
    </Route>
    <Route path="/storage" component={Storages} />
    <Route>
      <Head title={t('notFound')}>
        <Link href="/storage">{word('storage')}</Link>
      </Head>
    </Route>
  </Switch>
);
