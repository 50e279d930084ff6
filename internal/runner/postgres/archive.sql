-- The archive of ended conversations. It is installed with the job history, whose script follows and grants its functions.
-- What users wrote is bytea, so that no encoding of the database can reject a row.
-- A forgotten conversation leaves a row with only its handle and queue. That ends in the year 9999, so no later copy replaces it, and a host of
-- any release that checks its copy finds it and clears Redis.
CREATE TABLE IF NOT EXISTS parley.archived_conversations (
    queue    text COLLATE "C",
    handle   text COLLATE "C",
    ended_at timestamptz NOT NULL,
    outcome  text NOT NULL,
    service  bytea,
    endpoint bytea,
    error    bytea,
    PRIMARY KEY (handle, queue)
);
CREATE INDEX IF NOT EXISTS archived_conversations_by_age ON parley.archived_conversations (queue, ended_at, handle);
CREATE INDEX IF NOT EXISTS archived_conversations_by_service ON parley.archived_conversations (service, queue, ended_at, handle);

CREATE TABLE IF NOT EXISTS parley.archived_messages (
    queue  text COLLATE "C" NOT NULL,
    handle text COLLATE "C" NOT NULL,
    key    uuid PRIMARY KEY,
    place  text COLLATE "C" NOT NULL,
    status integer NOT NULL,
    header bytea NOT NULL,
    body   bytea NOT NULL
);
CREATE INDEX IF NOT EXISTS archived_messages_in_order ON parley.archived_messages (handle, queue, place);

CREATE OR REPLACE FUNCTION parley.history_archive_save(of_queue text, handles text[], ended timestamptz[], outcomes text[], services bytea[],
    endpoints bytea[], errors bytea[], owners text[], keys uuid[], places text[], statuses integer[], headers bytea[], bodies bytea[]) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
BEGIN
    PERFORM parley.history_check();
    IF current_setting('synchronous_commit') = 'off' THEN -- Redis deletes its rows as soon as this returns
        PERFORM set_config('synchronous_commit', 'on', true);
    END IF;
    PERFORM pg_advisory_xact_lock_shared('parley.archived_messages'::regclass::oid::bigint); -- see history_archive_forget
    INSERT INTO parley.archived_conversations AS c SELECT of_queue, * FROM unnest(handles, ended, outcomes, services, endpoints, errors)
    ON CONFLICT (handle, queue) DO UPDATE SET ended_at = excluded.ended_at, outcome = excluded.outcome, error = excluded.error
    -- It has ended again after a failover, or its Error was among its later rows.
    WHERE c.ended_at < excluded.ended_at AND excluded.outcome <> 'unknown' OR c.ended_at = excluded.ended_at AND excluded.error <> '';
    INSERT INTO parley.archived_messages SELECT of_queue, * FROM unnest(owners, keys, places, statuses, headers, bodies) AS m (handle)
    WHERE m.handle <> ALL (ARRAY(SELECT c.handle FROM parley.archived_conversations c WHERE c.handle = ANY (owners) AND c.outcome = 'forgotten'))
    ON CONFLICT DO NOTHING;
END $$;

CREATE OR REPLACE FUNCTION parley.history_archive_forget(of_queue text, with_handle text) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
BEGIN
    PERFORM parley.history_check();
    -- This waits for the copies that are under way, so that the delete sees their rows, and later ones see the mark.
    PERFORM pg_advisory_xact_lock('parley.archived_messages'::regclass::oid::bigint);
    INSERT INTO parley.archived_conversations (queue, handle, ended_at, outcome) VALUES (of_queue, with_handle, '9999-01-01 00:00Z', 'forgotten')
    ON CONFLICT (handle, queue) DO UPDATE SET ended_at = excluded.ended_at, outcome = excluded.outcome, service = NULL, endpoint = NULL, error = NULL;
    DELETE FROM parley.archived_messages WHERE handle = with_handle AND queue = of_queue;
END $$;

CREATE OR REPLACE FUNCTION parley.history_archive_find(of_queue text, with_handle text) RETURNS SETOF parley.archived_conversations
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_seqscan = off SET jit = off AS $$
BEGIN
    PERFORM parley.history_check();
    -- OFFSET keeps the planner from walking the queue by age.
    RETURN QUERY SELECT * FROM (SELECT * FROM parley.archived_conversations WHERE handle = with_handle OFFSET 0) c WHERE queue = of_queue;
END $$;

CREATE OR REPLACE FUNCTION parley.history_archive_scan(of_queue text, of_service bytea, since timestamptz, until timestamptz, until_handle text,
    most integer) RETURNS SETOF parley.archived_conversations
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET plan_cache_mode = force_custom_plan SET enable_sort = off SET jit = off AS $$
BEGIN
    PERFORM parley.history_check();
    RETURN QUERY SELECT * FROM parley.archived_conversations
    WHERE queue = of_queue AND (of_service = '' OR service = of_service) AND (since IS NULL OR ended_at >= since)
        AND ended_at < '9999-01-01 00:00Z' AND (until IS NULL OR (ended_at, handle) < (until, until_handle))
    ORDER BY ended_at DESC, handle DESC LIMIT most;
END $$;

CREATE OR REPLACE FUNCTION parley.history_archive_messages(of_queue text, with_handle text, after_place text, most integer, bytes_left bigint)
RETURNS SETOF parley.archived_messages
LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET enable_sort = off SET jit = off AS $$
DECLARE
    m parley.archived_messages;
BEGIN
    PERFORM parley.history_check();
    FOR m IN SELECT * FROM parley.archived_messages WHERE handle = with_handle AND queue = of_queue AND place > after_place ORDER BY place LIMIT most LOOP
        RETURN NEXT m;
        bytes_left := bytes_left - length(m.header) - length(m.body);
        EXIT WHEN bytes_left <= 0;
    END LOOP;
END $$;
