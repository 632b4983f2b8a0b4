import type { ReactNode } from 'react';

/** A part of a long page, which screen readers can jump to. */
export const Section = ({ title, children }: { title: string; children: ReactNode }) => (
  <section className="titled" aria-label={title}>
    <h2>{title}</h2>
    {children}
  </section>
);

/** An entry of a description list; left out if it has no value. */
export const Fact = ({ term, children }: { term: string; children: ReactNode }) =>
  children ? (
    <>
      <dt>{term}</dt>
      <dd>{children}</dd>
    </>
  ) : null;
