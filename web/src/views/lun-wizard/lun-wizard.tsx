// LUN, volume group and storage in one go. The task is in the address, so a reload shows where it stands.
import { Redirect } from 'wouter';
import { path, useApi } from '../../api';
import { word } from '../../i18n/words';
import { Loaded } from '../../parts/feedback';
import { Head } from '../../parts/head';
import { useQueryParam } from '../../parts/query';
import { Button, PageSection } from '../../pf';
import { Problems } from '../problems/problems';
import { useLun, useSan } from '../san/queries';
import { isRunning, outcomeOf } from '../tasks/model';
import { useTask } from '../tasks/queries';
import { TaskPanel } from '../tasks/task-panel';
import { baseOf, type Target } from './model';
import { Questions } from './questions';
import { CONTENTS } from './steps';
import { t } from './texts';
import { Unfinished } from './unfinished';
import { useAnswers } from './use-answers';
import './lun-wizard.css';

export function LunWizard() {
  const query = useSan();
  const [wwid] = useQueryParam('wwid');
  const [via] = useQueryParam('via');
  const [upid, setUpid] = useQueryParam('task');
  const [{ draft, index }, setAnswers] = useAnswers({ wwid, via, vgname: '', content: CONTENTS });
  const base = baseOf(useLun(draft.wwid).data, useApi<Target[]>('/storage').data);
  const { data: task, error } = useTask(upid);
  const isOver = task ? !isRunning(task) : !!error;

  if (task?.type === 'lunsetup' && outcomeOf(task) === 'ok') {
    const result = task.result as { storage: string } | undefined;
    return <Redirect to={path`/storage?added=${result?.storage ?? task.id}`} replace />;
  }
  return (
    <>
      <Head title={t('title')} parent={{ label: word('storage'), to: '/storage' }} />
      <PageSection>
        <div className="stack">
          {(!upid || isOver) && <Unfinished onStart={setUpid} />}
          {via && <Problems storage={via} />}
          {upid ? (
            <TaskPanel upid={upid} />
          ) : (
            <Loaded query={query}>
              {(san) => (
                <Questions
                  san={san}
                  draft={{ ...draft, base }}
                  index={index}
                  change={(changes) => setAnswers({ draft: { ...draft, ...changes }, index })}
                  go={(next) => setAnswers({ draft, index: next })}
                  onStart={(started) => {
                    setAnswers({ draft: { ...draft, erase: undefined }, index: 0 });
                    setUpid(started);
                  }}
                />
              )}
            </Loaded>
          )}
          {isOver && (
            <div>
              <Button variant="secondary" onClick={() => setUpid()}>
                {t('back')}
              </Button>
            </div>
          )}
        </div>
      </PageSection>
    </>
  );
}
