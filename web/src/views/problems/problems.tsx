import { Link, useLocation } from 'wouter';
import { path, request, useApi, useChange, useObstacle } from '../../api';
import { useMay } from '../../api/obstacle';
import type { Alarm, Schema } from '../../api/types';
import { ActionButton } from '../../parts/actions';
import { ErrorNote } from '../../parts/feedback';
import { Issues } from '../../parts/issues';
import { OpenSeparations } from '../separate/entries';
import { AdviceButton } from './advice-button';
import type { Trouble } from './model';
import { t } from './texts';
import { useCauses } from './use-troubles';

async function acknowledgeAll(alarms: Alarm[]) {
  for (const { id } of alarms) await request('POST', path`/cluster/alarms/${id}/acknowledge`);
}

/** All problems, or those of one storage. */
export function Problems({ storage }: { storage?: string }) {
  const troubles = useCauses(storage);
  const [here] = useLocation();
  const obstacle = useObstacle()({ privilege: 'Sys.Modify', readOnly: true });
  const mayDrain = useMay('Datastore.Allocate', '/storage');
  const leadsOn = (to = '') => to !== here && (mayDrain || !/^\/storage\/.+\/drain$/.test(to));
  const acknowledge = useChange(acknowledgeAll);
  const hasAlarm = !storage && troubles.some(({ alarms }) => alarms?.length);
  const targets = useApi<Schema<'NotificationTarget'>[]>(
    hasAlarm ? '/cluster/monitor/targets' : undefined,
  ).data;

  function buttonOf({ title, alarms = [] }: Trouble) {
    const open = alarms.filter(({ acknowledged }) => !acknowledged);
    if (open.length === 0)
      return alarms[0] && <small>{t('acknowledged', { user: alarms[0].acknowledged?.user })}</small>;
    return (
      <ActionButton
        variant="link"
        isInline
        aria-label={`${t('acknowledge')}: ${title}`}
        obstacle={obstacle}
        onClick={() => acknowledge.mutate(open)}
      >
        {t('acknowledge')}
      </ActionButton>
    );
  }

  return (
    <>
      <ErrorNote error={acknowledge.error} />
      <Issues
        issues={troubles.map((trouble) => ({
          ...trouble,
          action: leadsOn(trouble.action?.to) ? trouble.action : undefined,
          button: (
            <>
              <AdviceButton reports={trouble.reports} />
              {buttonOf(trouble)}
            </>
          ),
        }))}
      />
      {!storage && <OpenSeparations />}
      {targets?.every(({ disable, error }) => !!disable || !!error) && (
        <p className="ways check-note">
          <span className="dim">{t('noTarget')}</span>
          <Link href="/notifications">{t('addTarget')}</Link>
        </p>
      )}
    </>
  );
}
