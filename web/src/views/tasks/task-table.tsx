import { useCluster } from '../../api';
import { duration, list, percent } from '../../i18n/format';
import { word } from '../../i18n/words';
import { DataTable, type Column } from '../../parts/data-table';
import { Empty, Loaded } from '../../parts/feedback';
import { NoMatch } from '../../parts/filter';
import { Named, StateText } from '../../parts/state';
import { Ago, useNow } from '../../parts/time';
import { fractionDone, nameOf, objectOf, outcomeOf, storageOf, taskPage } from './model';
import { taskWord } from './names';
import { useTasks } from './queries';
import { t } from './texts';
import type { TaskRow } from './types';

function Outcome({ task }: { task: TaskRow }) {
  const outcome = outcomeOf(task);
  const done = fractionDone(task);
  return <StateText state={outcome}>{done === undefined ? taskWord(outcome) : percent(done)}</StateText>;
}

function Took({ task }: { task: TaskRow }) {
  const now = useNow();
  return <time>{duration((task.endtime ?? now) - task.starttime)}</time>;
}

interface Props {
  storage?: string;
  filter?: (task: TaskRow) => boolean;
  /** The task whose log is shown beside the table. */
  chosen?: string;
}

export function TaskTable({ storage, filter, chosen }: Props) {
  const { data, error } = useTasks();
  const offline = useCluster()
    .nodes.filter((node) => !node.online)
    .map((node) => node.name);
  const search = filter ? location.search : '';
  const columns: Column<TaskRow>[] = [
    { title: word('state'), width: chosen ? 21 : 14, cell: (task) => <Outcome task={task} /> },
    {
      title: t('task'),
      cell: (task) => <Named to={taskPage(task.upid) + search} name={nameOf(task)} what={objectOf(task)} />,
    },
    { title: word('node'), width: 14, wideOnly: true, cell: (task) => task.node },
    { title: t('took'), width: 13, wideOnly: true, cell: (task) => <Took task={task} /> },
  ];
  if (!chosen)
    columns.push(
      { title: t('user'), width: 16, wideOnly: true, cell: (task) => task.user },
      { title: t('started'), width: 16, cell: (task) => <Ago time={task.starttime} /> },
    );

  return (
    <div>
      {offline.length > 0 && <p className="dim">{t('missing', { nodes: list(offline) })}</p>}
      <Loaded query={{ data: data?.filter((task) => !storage || storageOf(task) === storage), error }}>
        {(tasks) => (
          <DataTable
            label={word('tasks')}
            rows={filter ? tasks.filter(filter) : tasks}
            columns={columns}
            rowKey={(task) => task.upid}
            rowClass={(task) => (task.upid === chosen ? 'is-chosen' : undefined)}
            empty={
              tasks.length > 0 ? (
                <NoMatch title={t('noMatch')} />
              ) : (
                <Empty title={t('none')}>{t('noneHelp')}</Empty>
              )
            }
          />
        )}
      </Loaded>
    </div>
  );
}
