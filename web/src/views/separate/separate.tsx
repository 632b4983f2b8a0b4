// The page only shows the daemon's journal, so closing it changes nothing.
import { useCluster } from '../../api';
import { dateTime } from '../../i18n/format';
import { word } from '../../i18n/words';
import { Empty, Loaded, QueryError } from '../../parts/feedback';
import { Head } from '../../parts/head';
import { usePathParam } from '../../parts/query';
import { PageSection } from '../../pf';
import { t as nodeText } from '../node/texts';
import { Begin } from './begin';
import { Endings } from './endings';
import type { Separation } from './model';
import { NextStep } from './next-step';
import { Proof } from './proof';
import { useSeparations } from './queries';
import './separate.css';
import { Stages } from './stages';
import { t } from './texts';

const Journal = ({ separation, error }: { separation: Separation; error: Error | null }) => (
  <PageSection className="two even">
    <Stages separation={separation} />
    <div className="stack">
      <QueryError error={error} />
      <NextStep separation={separation} />
      <Proof separation={separation} />
      <details className="separation-log">
        <summary>{t('journal', { n: separation.log.length })}</summary>
        {separation.log.map(({ time, text }, index) => (
          <div key={index}>
            <time className="dim">{dateTime(time)}</time> {text}
          </div>
        ))}
      </details>
    </div>
  </PageSection>
);

export function SeparatePage() {
  const node = usePathParam('node');
  const { nodes } = useCluster();
  const { data, error } = useSeparations();
  const isMember = nodes.some(({ name }) => name === node);
  const canLeave = isMember && nodes.length > 1;
  // A node that has left may have joined again.
  const separation = data?.find((row) => row.node === node && !(row.state === 'done' && canLeave));
  return (
    <>
      <Head
        title={t('title', { node })}
        parent={{ label: word('cluster'), to: '/cluster' }}
        actions={separation && separation.state !== 'done' && <Endings key={node} separation={separation} />}
      >
        {t('about', { node })}
      </Head>
      {separation ? (
        <Journal key={node} separation={separation} error={error} />
      ) : data && canLeave ? (
        <Begin key={node} node={node} />
      ) : (
        <PageSection>
          <Loaded query={{ data: nodes.length > 0 ? data : undefined, error }}>
            {() => <Empty title={isMember ? t('onlyNode') : nodeText('unknown', { node })} />}
          </Loaded>
        </PageSection>
      )}
    </>
  );
}
