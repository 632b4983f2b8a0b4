import { useObstacle } from '../../api';
import { ActionButton } from '../../parts/actions';
import { ErrorNote } from '../../parts/feedback';
import { useRescan } from './lun-actions';
import { MODIFY } from './queries';
import { t } from './texts';

/** For a form that lacks a LUN which was just mapped. */
export function RescanLink({ lead }: { lead?: string }) {
  const obstacle = useObstacle()(MODIFY);
  const rescan = useRescan();
  return (
    <>
      <p className="dim">
        {lead}{' '}
        <ActionButton
          variant="link"
          isInline
          obstacle={obstacle}
          isLoading={rescan.isPending || undefined}
          onClick={() => rescan.mutate()}
        >
          {t('rescan')}
        </ActionButton>
      </p>
      <ErrorNote error={rescan.error} />
    </>
  );
}
