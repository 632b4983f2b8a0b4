import { type ReactNode, useEffect } from 'react';
import { Link } from 'wouter';
import { word } from '../i18n/words';
import { PageSection, Title } from '../pf';

interface Props {
  title: string;
  parent?: { label: string; to: string };
  /** The main action comes last. */
  actions?: ReactNode;
  children?: ReactNode;
}

export function Head({ title, parent, actions, children }: Props) {
  useEffect(() => {
    document.title = `${title} – storaged`;
  }, [title]);
  return (
    <PageSection className="head">
      {parent && (
        <nav className="crumbs" aria-label={word('breadcrumb')}>
          <Link href={parent.to}>{parent.label}</Link>
          <span aria-hidden="true">›</span>
          <span aria-current="page">{title}</span>
        </nav>
      )}
      <div className="heading">
        <Title headingLevel="h1" size="2xl">
          {title}
        </Title>
        {children && <div className="about">{children}</div>}
      </div>
      {actions && <div className="actions">{actions}</div>}
    </PageSection>
  );
}
