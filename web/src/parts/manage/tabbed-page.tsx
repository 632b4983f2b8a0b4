import type { ComponentProps, ComponentType } from 'react';
import { Link, useParams } from 'wouter';
import { PageSection } from '../../pf';
import { Head } from '../head';

interface Tab {
  name: string;
  label: string;
  View: ComponentType;
}

/** The route is ADDRESS/:tab?. */
export function TabbedPage({
  address,
  tabs,
  ...head
}: { address: string; tabs: [Tab, ...Tab[]] } & ComponentProps<typeof Head>) {
  const { tab } = useParams();
  const open = tabs.find(({ name }) => name === tab) ?? tabs[0];
  return (
    <>
      <Head {...head} />
      <PageSection>
        <div className="tabs">
          <nav aria-label={head.title}>
            {tabs.map(({ name, label }) => (
              <Link
                key={name}
                href={`${address}/${name}`}
                aria-current={name === open.name ? 'page' : undefined}
              >
                {label}
              </Link>
            ))}
          </nav>
        </div>
        <open.View />
      </PageSection>
    </>
  );
}
