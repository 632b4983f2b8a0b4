import type { ReactNode } from 'react';
import { usePermissions } from '../api/obstacle';
import { hasPrivilege } from '../api/permissions';
import { word } from '../i18n/words';
import { Empty } from '../parts/feedback';
import { Head } from '../parts/head';
import { t } from './texts';

/** One sentence in place of a page on which every request would be refused. */
export function Needs({
  privilege,
  title,
  children,
}: {
  privilege: string;
  title: string;
  children: ReactNode;
}) {
  const permissions = usePermissions();
  if (!permissions || hasPrivilege(permissions, privilege, '/')) return children;
  return (
    <>
      <Head title={title} />
      <Empty title={t('notAllowed')}>{word('needsPrivilege', { privilege, path: '/' })}</Empty>
    </>
  );
}
