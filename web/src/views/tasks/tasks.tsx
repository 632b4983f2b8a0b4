import { useEffect, useRef } from 'react';
import { Link } from 'wouter';
import { word } from '../../i18n/words';
import { FilterBar } from '../../parts/filter';
import { Head } from '../../parts/head';
import { usePathParam, useQueryParam } from '../../parts/query';
import { matches } from '../../parts/search';
import { PageSection } from '../../pf';
import { outcomeOf, titleOf } from './model';
import { taskWord } from './names';
import { useTasks } from './queries';
import { TaskPanel } from './task-panel';
import { TaskTable } from './task-table';
import { t } from './texts';

export function Tasks() {
  const upid = usePathParam('upid');
  const { data: tasks = [] } = useTasks();
  const [text] = useQueryParam('q');
  const [only] = useQueryParam('only');
  const running = tasks.filter((task) => outcomeOf(task) === 'running').length;
  const failed = tasks.filter((task) => outcomeOf(task) === 'failed').length;
  const side = useRef<HTMLDivElement>(null);
  useEffect(() => side.current?.focus({ preventScroll: true }), [upid]);

  return (
    <>
      <Head title={word('tasks')}>
        {tasks.length > 0 && t('summary', { running, failed, all: tasks.length })}
      </Head>
      <PageSection>
        <div className={upid && 'tasks-with-log'}>
          <div>
            <FilterBar
              label={t('filter')}
              placeholder={t('filterHint')}
              choices={[
                { value: '', label: t('all') },
                { value: 'running', label: `${taskWord('running')} ${running}` },
                { value: 'failed', label: `${taskWord('failed')} ${failed}` },
              ]}
            />
            <TaskTable
              chosen={upid}
              filter={(task) =>
                (!only || outcomeOf(task) === only) && matches(text, titleOf(task), task.user, task.node)
              }
            />
          </div>
          {upid && (
            <div ref={side} tabIndex={-1} className="stack">
              <TaskPanel upid={upid} />
              <Link href={`/tasks${location.search}`}>{t('close')}</Link>
            </div>
          )}
        </div>
      </PageSection>
    </>
  );
}
