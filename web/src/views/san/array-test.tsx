// The verdict on a LUN's array, and the test that gives it.
import { useState } from 'react';
import { finished, path, request, useApi, useChange, useObstacle } from '../../api';
import type { Schema } from '../../api/types';
import { day } from '../../i18n/format';
import { reasonText } from '../../i18n/reasons';
import { ActionButton } from '../../parts/actions';
import { DataTable, type Column } from '../../parts/data-table';
import { Dialog } from '../../parts/dialog';
import { ErrorNote, QueryError } from '../../parts/feedback';
import { StateText, type State } from '../../parts/state';
import { Checkbox } from '../../pf';
import { checkTitles, t } from './array-test-texts';
import { isFree, wwidEnd } from './model';
import { MODIFY } from './queries';
import type { Lun } from './types';

type TestState = Schema<'LunTestState'>;
type Check = Schema<'LunTestCheck'>;

const testRoute = (wwid: string) => path`/cluster/lun-tests/${wwid}`;

const VERDICT_STATES: Record<TestState['verdict'], State> = {
  untested: 'pending',
  sound: 'ok',
  weak: 'warning',
  'cannot-fence': 'failed',
  unsafe: 'failed',
};

const CHECK_STATES: Record<Check['result'], State> = {
  'not-tested': 'pending',
  passed: 'ok',
  lacking: 'warning',
  failed: 'failed',
};

interface Props {
  lun: Lun;
  /** The nodes that take part; the default is all. */
  nodes?: string[];
  /** Lists only the checks that have found something. */
  isBrief?: boolean;
  onChange?: () => void;
}

function BeginDialog({ lun, nodes, onClose }: Props & { onClose: () => void }) {
  const [hold, setHold] = useState(false);
  const { wwid } = lun;
  const options = [...(nodes ? ['--nodes', nodes.join(',')] : []), ...(hold ? ['--hold'] : [])];
  return (
    <Dialog
      title={t('begin')}
      verb={t('begin')}
      run={() =>
        request('POST', '/cluster/lun-tests', { wwid, confirm: wwid, nodes: nodes?.join(','), hold })
      }
      onClose={onClose}
      typeToConfirm={wwidEnd(lun)}
      command={['pvesm', 'lun', 'test', wwid, '--confirm', wwid, ...options]}
    >
      <p>{t('beginHelp')}</p>
      <Checkbox
        id="array-test-hold"
        label={t('hold')}
        description={t('holdHelp')}
        isChecked={hold}
        onChange={(_, isChecked) => setHold(isChecked)}
      />
      <p>{t('confirmHelp')}</p>
    </Dialog>
  );
}

const ForgetDialog = ({ wwid, onClose }: { wwid: string; onClose: () => void }) => (
  <Dialog
    title={t('forget')}
    verb={t('forget')}
    run={() => request('DELETE', testRoute(wwid))}
    onClose={onClose}
    danger
    command={['pvesm', 'lun-test', 'remove', wwid]}
  >
    <p>{t('forgetHelp')}</p>
  </Dialog>
);

function Unfinished({
  wwid,
  test,
  onChange,
}: Pick<Props, 'onChange'> & { wwid: string; test: NonNullable<TestState['test']> }) {
  const obstacle = useObstacle()(MODIFY);
  const resume = useChange(() => finished(request('POST', testRoute(wwid))), onChange);
  const abort = useChange(() => finished(request('POST', testRoute(wwid) + '/abort')), onChange);
  return (
    <>
      {test.fenced ? (
        <StateText state="warning" why={t('heldWhy')}>
          {t('held', { node: test.fenced })}
        </StateText>
      ) : (
        <StateText state={test.error ? 'warning' : 'running'} why={reasonText(test.error, test.error_msg)}>
          {t('running')}
        </StateText>
      )}
      <ErrorNote error={resume.error ?? abort.error} />
      <div className="ways">
        {test.fenced && (
          <ActionButton
            variant="secondary"
            obstacle={obstacle}
            isLoading={resume.isPending || undefined}
            onClick={() => resume.mutate()}
          >
            {t('continue')}
          </ActionButton>
        )}
        <ActionButton
          variant="link"
          obstacle={obstacle}
          isLoading={abort.isPending || undefined}
          onClick={() => abort.mutate()}
        >
          {t('abort')}
        </ActionButton>
      </div>
    </>
  );
}

function Checks({ checks }: { checks: Check[] }) {
  const columns: Column<Check>[] = [
    {
      title: t('check'),
      width: 45,
      cell: ({ id, title }) => (checkTitles.has(id) ? checkTitles(id) : title),
    },
    {
      title: t('result'),
      cell: ({ result, detail }) => (
        <StateText state={CHECK_STATES[result]} why={detail}>
          {t(result)}
        </StateText>
      ),
    },
  ];
  return <DataTable label={t('title')} columns={columns} rows={checks} rowKey={({ id }) => id} />;
}

export function ArrayTest({ lun, nodes, isBrief, onChange }: Props) {
  const { data, error } = useApi<TestState>(testRoute(lun.wwid));
  const obstacle = useObstacle()(MODIFY);
  const [dialog, setDialog] = useState<'begin' | 'forget'>();
  const result = data?.result;
  const checks = result?.checks.filter((check) => !isBrief || ['failed', 'lacking'].includes(check.result));

  function close() {
    setDialog(undefined);
    onChange?.();
  }

  return (
    <section className="panel" aria-label={t('title')}>
      <h2>{t('title')}</h2>
      <QueryError error={error} />
      {data && (
        <StateText state={VERDICT_STATES[data.verdict]} why={t(`${data.verdict}Why`)}>
          {t(data.verdict)}
        </StateText>
      )}
      {!!data?.outdated && <StateText state="warning">{t('outdated')}</StateText>}
      {data?.test && <Unfinished wwid={lun.wwid} test={data.test} onChange={onChange} />}
      {!!checks?.length && <Checks checks={checks} />}
      {result && (
        <p className="dim varies">
          {t('tested', { day: day(result.time), firmware: result.array.firmware ?? '–' })}
        </p>
      )}
      {data && !data.test && (isFree(lun) || result) && (
        <div className="ways">
          {isFree(lun) && (
            <ActionButton variant="secondary" obstacle={obstacle} onClick={() => setDialog('begin')}>
              {t('offer')}
            </ActionButton>
          )}
          {result && !isBrief && (
            <ActionButton variant="link" obstacle={obstacle} onClick={() => setDialog('forget')}>
              {t('forget')}
            </ActionButton>
          )}
        </div>
      )}
      {dialog === 'begin' && <BeginDialog lun={lun} nodes={nodes} onClose={close} />}
      {dialog === 'forget' && result?.wwid && <ForgetDialog wwid={result.wwid} onClose={close} />}
    </section>
  );
}
