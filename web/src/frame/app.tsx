import { lazy, Suspense, useEffect } from 'react';
import { Redirect, useLocation } from 'wouter';
import { renewSession } from '../api/login';
import { session } from '../api/session';
import { language } from '../i18n';
import { loadedPhrases } from '../i18n/reasons';
import { useStore } from '../store';
import { localAddress } from './address';
import { Shell } from './shell';

const Login = lazy(async () => ({ default: (await import('../views/login/login')).Login }));
const LoginAgain = lazy(async () => ({ default: (await import('../views/login/login-again')).LoginAgain }));

/** Tickets are valid for two hours. */
const RENEWAL_MS = 15 * 60_000;

function KeepAlive() {
  useEffect(() => {
    const timer = setInterval(() => void renewSession(), RENEWAL_MS);
    return () => clearInterval(timer);
  }, []);
  return null;
}

export function App() {
  const current = useStore(session);
  // A new language renders all views again, and they keep their state.
  useStore(language);
  useStore(loadedPhrases);
  const [path] = useLocation();

  if (path === '/login') {
    const next = new URLSearchParams(location.search).get('next');
    return current ? (
      <Redirect to={localAddress(next)} replace />
    ) : (
      <Suspense>
        <Login />
      </Suspense>
    );
  }
  if (!current)
    return <Redirect to={`/login?next=${encodeURIComponent(location.pathname + location.search)}`} replace />;
  return (
    <>
      <Shell />
      <Suspense>
        {current.isExpired ? <LoginAgain user={current.user} cause={current.cause} /> : <KeepAlive />}
      </Suspense>
    </>
  );
}
