-- The history of finished jobs. It is optional, and no part of the schema's version, so hosts that do not use it never notice it.
-- As elsewhere, a transaction that has no id yet is the host's, so a handler's SQL cannot call these functions.

-- key is a hash of the queue, the id and the random part of the uid. A forgotten job leaves a row with only its key, queue and uid,
-- which no later copy replaces.
CREATE TABLE IF NOT EXISTS parley.job_history (
    key         uuid PRIMARY KEY,
    created_at  timestamptz NOT NULL,
    finished_at timestamptz NOT NULL,
    read_at     timestamptz NOT NULL,
    number      bigint NOT NULL,
    queue       text COLLATE "C" NOT NULL,
    id          text COLLATE "C",
    uid         text NOT NULL,
    status      text,
    rerun_as    text,
    search      text,
    summary     bytea,
    detail      bytea
);
CREATE INDEX IF NOT EXISTS job_history_by_age ON parley.job_history (queue, created_at, number);
CREATE INDEX IF NOT EXISTS job_history_by_id ON parley.job_history (queue, id);
CREATE INDEX IF NOT EXISTS job_history_unusual ON parley.job_history (queue, status, created_at, number) WHERE status <> 'completed';
CREATE INDEX IF NOT EXISTS job_history_forgotten ON parley.job_history (queue, created_at) WHERE id IS NULL;

-- The last jobs.history.keep of each queue. It still applies once the queue or its setting is gone.
CREATE TABLE IF NOT EXISTS parley.job_history_keep (
    queue   text COLLATE "C" PRIMARY KEY,
    keep_ms bigint NOT NULL
);

-- Without this index a search gives the same answers, but reads every row. The table's comment says if it was turned off.
DO $$
BEGIN
    IF obj_description('parley.job_history'::regclass, 'pg_class') = 'no text index' THEN
        RETURN;
    END IF;
    CREATE EXTENSION IF NOT EXISTS pg_trgm;
    EXECUTE format('CREATE INDEX IF NOT EXISTS job_history_by_text ON parley.job_history USING gin (search %s.gin_trgm_ops)',
        (SELECT extnamespace::regnamespace FROM pg_extension WHERE extname = 'pg_trgm'));
EXCEPTION WHEN insufficient_privilege OR undefined_file OR feature_not_supported OR invalid_schema_name THEN
    RAISE WARNING 'searches of the job history will be slow without the extension pg_trgm: %', SQLERRM;
END $$;

CREATE OR REPLACE FUNCTION parley.history_check() RETURNS void
LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    IF pg_current_xact_id_if_assigned() IS NOT NULL THEN
        RAISE EXCEPTION 'only a host may use the job history' USING ERRCODE = 'insufficient_privilege';
    END IF;
END $$;

CREATE OR REPLACE FUNCTION parley.history_save(of_queue text, read_time timestamptz, keys uuid[], ids text[], uids text[], numbers bigint[],
    statuses text[], created timestamptz[], finished timestamptz[], reruns text[], texts text[], summaries bytea[], details bytea[],
    originals uuid[], replaced uuid[]) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
BEGIN
    PERFORM parley.history_check();
    INSERT INTO parley.job_history AS h (queue, read_at, key, id, uid, number, status, created_at, finished_at, rerun_as, search, summary, detail)
    SELECT of_queue, read_time, * FROM unnest(keys, ids, uids, numbers, statuses, created, finished, reruns, texts, summaries, details)
    ON CONFLICT (key) DO UPDATE SET read_at = excluded.read_at, uid = excluded.uid, number = excluded.number, status = excluded.status,
        created_at = excluded.created_at, finished_at = excluded.finished_at, rerun_as = coalesce(nullif(excluded.rerun_as, ''), h.rerun_as),
        search = excluded.search, summary = excluded.summary, detail = excluded.detail
    -- A repeated copy of the same end is smaller if Redis has dropped the job's large input since.
    WHERE h.read_at <= excluded.read_at
        AND NOT (h.uid = excluded.uid AND h.finished_at = excluded.finished_at AND length(h.detail) > length(excluded.detail));

    UPDATE parley.job_history h SET rerun_as = rerun.uid
    FROM (SELECT DISTINCT ON (original) original, uid FROM unnest(originals, uids, created) AS r (original, uid, at)
          WHERE original IS NOT NULL ORDER BY original, at DESC) rerun
    WHERE h.key = rerun.original AND h.id IS NOT NULL;

    DELETE FROM parley.job_history WHERE key = ANY (replaced) AND id IS NOT NULL;
END $$;

CREATE OR REPLACE FUNCTION parley.history_find(of_queue text, with_id text, with_key uuid)
RETURNS TABLE (uid text, number bigint, created_at timestamptz, rerun_as text, summary bytea, detail bytea)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    PERFORM parley.history_check();
    -- OFFSET keeps the planner from walking the queue by age.
    RETURN QUERY SELECT h.uid, h.number, h.created_at, h.rerun_as, h.summary, h.detail
    FROM (SELECT * FROM parley.job_history j WHERE j.queue = of_queue AND j.id = with_id OFFSET 0) h
    WHERE with_key IS NULL OR h.key = with_key ORDER BY h.created_at DESC, h.number DESC LIMIT 1;
END $$;

-- Each call is planned for its own patterns: a rare word takes the trigram index, and a common one the index by age.
CREATE OR REPLACE FUNCTION parley.history_scan(of_queue text, before_time timestamptz, before_number bigint, with_status text, id_pattern text,
    since timestamptz, until timestamptz, patterns text[], hides_input boolean, most integer)
RETURNS TABLE (uid text, number bigint, created_at timestamptz, rerun_as text, summary bytea, detail bytea)
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET jit = off AS $$
DECLARE
    words text := '';
BEGIN
    PERFORM parley.history_check();
    FOR i IN 1 .. coalesce(cardinality(patterns), 0) LOOP
        words := words || format(' AND search LIKE $8[%1$s] AND (NOT $9 OR split_part(search, chr(31), 1) LIKE $8[%1$s])', i);
    END LOOP;
    RETURN QUERY EXECUTE 'SELECT uid, number, created_at, rerun_as, summary, NULL::bytea FROM parley.job_history
        WHERE queue = $1 AND id IS NOT NULL AND ($2 IS NULL OR (created_at, number) < ($2, $3)) AND ($4 IS NULL OR status = $4)
            AND ($5 IS NULL OR id LIKE $5) AND ($6 IS NULL OR created_at >= $6) AND ($7 IS NULL OR created_at < $7)' || words || '
        ORDER BY created_at DESC, number DESC LIMIT $10'
    USING of_queue, before_time, before_number, with_status, id_pattern, since, until, patterns, hides_input, most;
END $$;

CREATE OR REPLACE FUNCTION parley.history_oldest(of_queue text) RETURNS timestamptz
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    PERFORM parley.history_check();
    RETURN (SELECT created_at FROM parley.job_history WHERE queue = of_queue AND id IS NOT NULL ORDER BY created_at LIMIT 1);
END $$;

-- The row of a forgotten job is dated a day ahead, so that it outlives a short keep.
CREATE OR REPLACE FUNCTION parley.history_forget(of_queue text, with_id text, keys uuid[], uids text[], whole_id boolean) RETURNS text[]
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    erased text[];
BEGIN
    PERFORM parley.history_check();
    -- This waits for a copy that is inserting the same job, so the update below sees its row.
    INSERT INTO parley.job_history (key, uid, queue, number, created_at, finished_at, read_at)
    SELECT *, of_queue, 0, now(), now() + interval '1 day', 'infinity' FROM unnest(keys, uids) ON CONFLICT DO NOTHING;
    WITH wiped AS (
        UPDATE parley.job_history SET id = NULL, status = NULL, rerun_as = NULL, search = NULL, summary = NULL, detail = NULL,
            created_at = now(), finished_at = now() + interval '1 day', read_at = 'infinity'
        WHERE queue = of_queue AND id = with_id AND (whole_id OR key = ANY (keys)) RETURNING uid)
    SELECT array_agg(uid) INTO erased FROM wiped;
    RETURN erased;
END $$;

CREATE OR REPLACE FUNCTION parley.history_forgotten(of_queue text) RETURNS text[]
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    PERFORM parley.history_check();
    RETURN ARRAY(SELECT uid FROM parley.job_history WHERE queue = of_queue AND id IS NULL AND created_at > now() - interval '1 hour'
        ORDER BY created_at DESC LIMIT 1000);
END $$;

CREATE OR REPLACE FUNCTION parley.history_set_keep(of_queue text, ms bigint) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    PERFORM parley.history_check();
    INSERT INTO parley.job_history_keep SELECT of_queue, ms
    WHERE NOT EXISTS (SELECT FROM parley.job_history_keep WHERE queue = of_queue AND keep_ms = ms)
    ON CONFLICT (queue) DO UPDATE SET keep_ms = excluded.keep_ms;
END $$;

CREATE OR REPLACE FUNCTION parley.history_keeps() RETURNS jsonb
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
BEGIN
    PERFORM parley.history_check();
    -- The subquery probes the index once for each queue, where a join could read all rows.
    RETURN (SELECT jsonb_object_agg(k.queue, k.keep_ms) FROM parley.job_history_keep k
        WHERE (SELECT true FROM parley.job_history h WHERE h.queue = k.queue LIMIT 1));
END $$;

CREATE OR REPLACE FUNCTION parley.history_prune(of_queue text, keep_ms bigint) RETURNS boolean
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
DECLARE
    cutoff timestamptz := now() - keep_ms * interval '1 millisecond';
    deleted bigint;
BEGIN
    PERFORM parley.history_check();
    DELETE FROM parley.job_history WHERE key = ANY (ARRAY(
        SELECT key FROM parley.job_history WHERE queue = of_queue AND created_at < cutoff AND finished_at < cutoff
        ORDER BY created_at LIMIT 2000 FOR UPDATE SKIP LOCKED));
    GET DIAGNOSTICS deleted = ROW_COUNT;
    RETURN deleted = 2000;
END $$;

DO $$
DECLARE
    entry_point regprocedure;
    host_role regrole;
BEGIN
    FOR entry_point IN SELECT oid FROM pg_proc WHERE pronamespace = 'parley'::regnamespace AND starts_with(proname, 'history_') LOOP
        EXECUTE format('REVOKE ALL ON FUNCTION %s FROM PUBLIC', entry_point);
        FOR host_role IN SELECT grantee FROM pg_proc, aclexplode(proacl) WHERE pg_proc.oid = 'parley.describe'::regproc AND grantee <> 0 LOOP
            EXECUTE format('GRANT EXECUTE ON FUNCTION %s TO %s', entry_point, host_role);
        END LOOP;
    END LOOP;
END $$;
