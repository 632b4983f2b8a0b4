import { path, useChange, useObstacle } from '../../api';
import { size } from '../../i18n/format';
import { word } from '../../i18n/words';
import { ActionButton, ActionMenu } from '../../parts/actions';
import { Empty, ErrorNote, Loaded } from '../../parts/feedback';
import { Head } from '../../parts/head';
import { usePathParam, useQueryParam } from '../../parts/query';
import { CopyButton } from '../../parts/same-as';
import { Fact } from '../../parts/section';
import { PageSection } from '../../pf';
import { isRunning } from '../tasks/model';
import { useTasks } from '../tasks/queries';
import { TaskPanel } from '../tasks/task-panel';
import { ArrayTest } from './array-test';
import { startJob, useLunActions } from './lun-actions';
import { copiedGroup, LunCopy } from './lun-copy';
import { LunIo } from './lun-io';
import { LunPaths } from './lun-paths';
import { arrayName, isFree, lunName } from './model';
import { MODIFY, useSan } from './queries';
import { SanIssues } from './san-issues';
import { t } from './texts';
import type { Lun } from './types';
import { UsedBy } from './used-by';

const Facts = ({ lun }: { lun: Lun }) => (
  <div className="panel">
    <dl className="fact-list">
      <Fact term="WWID">
        <code>{lun.wwid}</code> <CopyButton text={lun.wwid} />
      </Fact>
      <Fact term={t('usedBy')}>
        <UsedBy lun={lun} />
      </Fact>
      <Fact term={t('array')}>
        {arrayName(lun)}, {lun.transport}
      </Fact>
      <Fact term={t('serial')}>{lun.serial}</Fact>
      <Fact term={t('device')}>{lun.device && <code>{lun.device}</code>}</Fact>
    </dl>
  </div>
);

/** A removal that waits: for the administrator's step on the array, or after it was interrupted. */
function Removal({ wwid, name, step }: { wwid: string; name: string; step?: string }) {
  const obstacle = useObstacle()(MODIFY);
  const resume = useChange(() => startJob('DELETE', wwid));
  return (
    <section className="panel">
      <h2>{t('removing', { lun: name })}</h2>
      {step === 'unmap' && <p>{t('unmap')}</p>}
      <p>
        <code>{wwid}</code> <CopyButton text={wwid} />
      </p>
      <ErrorNote error={resume.error} />
      <div>
        <ActionButton obstacle={obstacle} onClick={() => resume.mutate()}>
          {t(step === 'unmap' ? 'verify' : 'resume')}
        </ActionButton>
      </div>
    </section>
  );
}

export function LunPage() {
  const wwid = usePathParam('wwid');
  const query = useSan();
  const obstacle = useObstacle()(MODIFY);
  const { actionsOf, feedback } = useLunActions();
  const [started] = useQueryParam('task');
  const running = useTasks().data?.find((task) => isRunning(task) && task.object?.id === wwid);
  const upid = running?.upid ?? started;
  const lun = query.data?.luns.find((lun) => lun.wwid === wwid);
  const removal = query.data?.removals?.find((removal) => removal.wwid === wwid);
  const name = lun ? lunName(lun) : wwid;
  const actions = lun && (
    <>
      {isFree(lun) && (
        <ActionButton to={path`/storage/add/lun?wwid=${wwid}`} obstacle={obstacle}>
          {t('useThis')}
        </ActionButton>
      )}
      <ActionMenu label={word('actionsOf', { name })} actions={actionsOf(lun)} />
    </>
  );
  return (
    <>
      <Head title={`LUN ${name}`} parent={{ label: 'SAN', to: '/san' }} actions={actions}>
        {lun && size(lun.size)}
      </Head>
      <PageSection>
        {feedback}
        <Loaded query={query}>
          {(san) => (
            <div className="two">
              <div className="stack">
                <SanIssues san={san} wwid={wwid} />
                {removal && !running && <Removal wwid={wwid} name={name} step={removal.step} />}
                {lun && !removal && copiedGroup(lun) && <LunCopy lun={lun} all={san.luns} />}
                {lun && !removal && <LunPaths lun={lun} nodes={san.nodes} />}
                {lun && !removal && <ArrayTest lun={lun} />}
                {!lun && !removal && <Empty title={t('gone')}>{wwid}</Empty>}
              </div>
              <div className="stack">
                {upid && <TaskPanel upid={upid} />}
                {lun && <Facts lun={lun} />}
                {lun && !removal && <LunIo wwid={wwid} nodes={san.nodes} />}
              </div>
            </div>
          )}
        </Loaded>
      </PageSection>
    </>
  );
}
