import { type ReactNode, useEffect } from 'react';
import { Link, useLocation } from 'wouter';
import { ApiError, path } from '../api';
import { markSeen } from '../api/seen-tasks';
import { word } from '../i18n/words';
import { StateText } from './state';

/** The server's own sentences, unchanged. */
export function errorText(error: Error): string {
  const objections = error instanceof ApiError ? Object.values(error.fields) : [];
  return objections.join('\n') || error.message;
}

/** Leads to the guest that is in the way, unless this is that guest's page. */
function GuestLink({ error }: { error: Error }) {
  const [location] = useLocation();
  const guest = error instanceof ApiError && error.status !== 404 ? error.objects?.guest : undefined;
  if (!guest) return null;
  const address = path`/guests/${guest}`;
  const isHere = `${location}/`.startsWith(`${address}/`);
  return isHere ? null : <Link href={address}>{word('openGuest', { name: guest })}</Link>;
}

export function ErrorNote({ error }: { error?: Error | null }) {
  useEffect(() => markSeen(error instanceof ApiError ? error.upid : undefined), [error]);
  return (
    error && (
      <div className="error-note" role="alert">
        <StateText state="failed">{errorText(error)}</StateText> <GuestLink error={error} />
      </div>
    )
  );
}

/** The error of a query, unless the frame already tells it: a lost connection or an expired login. */
export const QueryError = ({ error }: { error: Error | null }) =>
  error instanceof ApiError && [0, 401].includes(error.status) ? null : <ErrorNote error={error} />;

export const Empty = ({
  title,
  action,
  children,
}: {
  title: string;
  action?: ReactNode;
  children?: ReactNode;
}) => (
  <div className="empty">
    <h2>{title}</h2>
    {children && <div className="dim">{children}</div>}
    {action}
  </div>
);

/** Grey lines, which the style sheet shows only after 200 ms. */
export const Loading = () => (
  <div className="loading" role="progressbar" aria-label={word('loading')}>
    {Array.from({ length: 5 }, (_, index) => (
      <i key={index} />
    ))}
  </div>
);

interface LoadedProps<T> {
  query: { data: T | undefined; error: Error | null };
  children: (data: T) => ReactNode;
}

/** What was loaded before stays visible below an error. */
export function Loaded<T>({ query: { data, error }, children }: LoadedProps<T>) {
  if (data === undefined) return error ? <ErrorNote error={error} /> : <Loading />;
  return (
    <>
      <QueryError error={error} />
      {children(data)}
    </>
  );
}
