-- Version 2 of Parley's schema. Hosts that know only version 1 keep working while it is installed, and afterwards.

-- New objects must have the owner of the old ones, whose functions use them.
SELECT set_config('role', tableowner, true) FROM pg_tables WHERE schemaname = 'parley' AND tablename = 'installation' AND tableowner <> current_user;

-- The locks wait for running attempts. Short tries keep the application's inserts from waiting long behind them.
DO $$
BEGIN
    FOR try IN 1 .. 8 LOOP
        BEGIN
            PERFORM set_config('lock_timeout', (200 * 2 ^ try)::text, true);
            LOCK TABLE parley.outbox, parley.pending;
            RETURN;
        EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
            PERFORM pg_sleep(0.2);
        END;
    END LOOP;
    RAISE lock_not_available USING MESSAGE = 'an open transaction keeps using parley.outbox or parley.pending: end it, and migrate again';
END $$;

-- Receipts

-- A sequence goes back when the database loses commits, so it only orders receipts. n identifies them, and is mostly random.
ALTER TABLE parley.pending ADD ordinal bigint;
UPDATE parley.pending SET ordinal = n;
ALTER TABLE parley.pending ALTER ordinal SET NOT NULL, ALTER ordinal SET DEFAULT currval('parley.receipt_numbers');
DROP INDEX parley.pending_by_scope;
CREATE INDEX pending_by_scope ON parley.pending (scope, ordinal) WHERE scope <> 0;
CREATE INDEX pending_in_order ON parley.pending ((ordinal + 0)); -- an expression, so that no search by scope uses it

-- The default compression of a relayed batch takes a third of the relay's time in the database.
DO $$
BEGIN
    ALTER TABLE parley.pending ALTER effects SET COMPRESSION lz4;
EXCEPTION WHEN feature_not_supported THEN -- this server was built without it
END $$;

-- A number is bit 62, the low 28 bits of the ordinal and 34 random bits. So it cannot repeat by chance unless the sequence goes back.
CREATE OR REPLACE FUNCTION parley.add_receipt(queue_name text, group_name text, scopes bigint[], stored bytea) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
    place bigint := nextval('parley.receipt_numbers');
    number bigint := (1::bigint << 62) | ((place & 268435455) << 34) | (uuid_hash_extended(gen_random_uuid(), 0) & 17179869183);
BEGIN
    INSERT INTO parley.pending VALUES (number, coalesce(scopes[1], 0), queue_name, group_name, stored, place);
    FOR i IN 2 .. coalesce(cardinality(scopes), 0) LOOP
        INSERT INTO parley.pending VALUES (number, scopes[i], queue_name, group_name, NULL, place);
    END LOOP;
    RETURN number;
END $$;

-- The newest receipt of each scope that precedes the receipt with the number below, or the newest of all if there is no such receipt.
CREATE OR REPLACE FUNCTION parley.latest_receipts(scopes bigint[], below bigint) RETURNS bigint[] LANGUAGE plpgsql AS $$
BEGIN
    RETURN ARRAY(
        SELECT latest.n FROM unnest(scopes) AS s (scope), LATERAL (
            SELECT p.n FROM parley.pending p
            WHERE p.scope = s.scope AND p.scope <> 0
                AND p.ordinal < coalesce((SELECT b.ordinal FROM parley.pending b WHERE b.n = below LIMIT 1), 9223372036854775807)
            ORDER BY p.ordinal DESC LIMIT 1) latest);
END $$;

CREATE FUNCTION parley.list_pending(after bigint, most integer) RETURNS TABLE (n bigint, queue text, ordinal bigint) LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    PERFORM parley.require_host();
    RETURN QUERY SELECT p.n, p.queue, p.ordinal FROM parley.pending p WHERE p.ordinal + 0 > after AND p.effects IS NOT NULL ORDER BY p.ordinal + 0 LIMIT most;
END $$;

-- Which host sweeps and reports, for each name that the database has in config files.
CREATE TABLE parley.sweepers (
    name   text PRIMARY KEY,
    holder text NOT NULL,
    until  timestamptz NOT NULL
);

CREATE FUNCTION parley.lead_sweep(database_name text, candidate text, lease_ms integer) RETURNS boolean LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    PERFORM parley.require_host();
    INSERT INTO parley.sweepers AS s VALUES (database_name, candidate, now() + lease_ms * interval '1 ms')
        ON CONFLICT (name) DO UPDATE SET holder = excluded.holder, until = excluded.until
        WHERE s.holder = candidate OR s.until NOT BETWEEN now() AND now() + interval '1 hour';
    RETURN FOUND;
END $$;

-- A queue's witness is the last applied of its deleted receipts. If Redis has neither kept nor forgotten it, Redis has lost effects that
-- no sweep can bring back. lost_at is when that was last noticed.
CREATE TABLE parley.witnesses (
    queue      text PRIMARY KEY,
    n          bigint,
    applied_at timestamptz NOT NULL,
    lost_at    timestamptz
);

CREATE FUNCTION parley.retire_receipts(queue_name text, numbers bigint[], witness bigint, applied timestamptz) RETURNS void
LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    PERFORM parley.delete_receipts(numbers);
    INSERT INTO parley.witnesses AS w VALUES (queue_name, witness, applied)
        ON CONFLICT (queue) DO UPDATE SET n = witness, applied_at = applied WHERE w.n IS NULL OR w.applied_at <= applied;
END $$;

CREATE FUNCTION parley.list_witnesses() RETURNS TABLE (queue text, n bigint, applied_at timestamptz, lost_lately boolean) LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    PERFORM parley.require_host();
    RETURN QUERY SELECT w.queue, w.n, w.applied_at, coalesce(w.lost_at > now() - interval '1 day', false) FROM parley.witnesses w ORDER BY w.queue;
END $$;

CREATE FUNCTION parley.note_loss(queue_name text, witness bigint) RETURNS void LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    PERFORM parley.require_host();
    UPDATE parley.witnesses SET n = NULL, lost_at = now() WHERE queue = queue_name AND n = witness;
END $$;

-- For hosts of version 1. They page by number, and start again if they have deleted that receipt. They make Redis forget receipts
-- without a trace, so no witness holds while one of them sweeps.
CREATE OR REPLACE FUNCTION parley.list_receipts(after bigint, most integer) RETURNS TABLE (n bigint, queue text) LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    RETURN QUERY SELECT l.n, l.queue FROM parley.list_pending(coalesce((SELECT p.ordinal FROM parley.pending p WHERE p.n = after LIMIT 1), 0), most) l;
    UPDATE parley.witnesses w SET n = NULL WHERE w.queue >= '' AND w.n IS NOT NULL;
END $$;

-- The Redis that the database belongs to

-- A challenger is another Redis whose hosts have asked for the database without a pause since challenged_at, and without the owner's
-- hosts asking once. So an outage of the database, which silences both, cannot hand it over.
CREATE TABLE parley.owner (
    only_row      boolean PRIMARY KEY DEFAULT true CHECK (only_row),
    identity      text,
    challenger    text,
    challenged_at timestamptz,
    asked_at      timestamptz
);
INSERT INTO parley.owner DEFAULT VALUES;

-- attach returns NULL if the Redis with that identity has the database, and otherwise since when it has waited for it. previous is the
-- identity that the same host was last accepted with, which differs after a flush.
CREATE FUNCTION parley.attach(redis text, previous text, lease_ms integer) RETURNS timestamptz LANGUAGE plpgsql SECURITY DEFINER AS $$
DECLARE
    lease interval := lease_ms * interval '1 ms';
    known parley.owner;
BEGIN
    PERFORM parley.require_host();
    IF EXISTS (SELECT FROM parley.owner WHERE only_row AND identity = redis AND challenger IS NULL) THEN
        RETURN NULL;
    END IF;
    SELECT * INTO known FROM parley.owner WHERE only_row FOR UPDATE;
    IF known.challenger IS DISTINCT FROM redis OR known.asked_at < now() - lease / 2 THEN
        known.challenged_at := now();
    END IF;
    IF known.identity IS NULL OR known.identity IN (redis, previous) OR known.challenged_at < now() - lease THEN
        UPDATE parley.owner SET identity = redis, challenger = NULL WHERE only_row;
        RETURN NULL;
    END IF;
    UPDATE parley.owner SET challenger = redis, challenged_at = known.challenged_at, asked_at = now() WHERE only_row;
    RETURN known.challenged_at;
END $$;

-- Attempts

-- claim starts a handler's transaction. It waits for other transactions on the same messages and scopes. handled maps the key of each
-- message that an earlier transaction handled to its fate. forwarded has, for each message, when it last became a dead letter that was
-- forwarded, or 0. Hosts of version 1 omit it.
DROP FUNCTION parley.claim;
CREATE FUNCTION parley.claim(queue_name text, keys uuid[], resubmit_counts integer[], scopes bigint[], lock_ms integer, run_ms integer,
    forwarded bigint[] DEFAULT NULL, OUT token bytea, OUT earlier bigint[], OUT handled jsonb) LANGUAGE plpgsql SECURITY DEFINER AS $$
DECLARE
    each_scope bigint;
BEGIN
    PERFORM parley.require_host(), set_config('lock_timeout', lock_ms::text, true), set_config('statement_timeout', run_ms::text, true),
        set_config('idle_in_transaction_session_timeout', run_ms::text, true);
    IF cardinality(scopes) > 0 THEN
        FOREACH each_scope IN ARRAY scopes LOOP
            PERFORM pg_advisory_xact_lock(each_scope);
        END LOOP;
        earlier := parley.latest_receipts(scopes, 9223372036854775807);
    END IF;
    FOR i IN 1 .. cardinality(keys) LOOP
        INSERT INTO parley.inbox (key, resubmits, queue) VALUES (keys[i], resubmit_counts[i], queue_name) ON CONFLICT (key) DO NOTHING;
        CONTINUE WHEN FOUND;
        -- A message that its handler dead-lettered runs again once it is resubmitted or forwarded back. Forwarding resets the count.
        UPDATE parley.inbox SET fate = NULL, resubmits = resubmit_counts[i], at = now()
            WHERE key = keys[i] AND fate IS NOT NULL
                AND (coalesce(forwarded[i] - coalesce((fate ->> 'forwarded')::bigint, 0), 0), resubmit_counts[i]) > (0, resubmits);
        CONTINUE WHEN FOUND;
        handled := coalesce(handled, '{}') || jsonb_build_object(keys[i], (SELECT fate FROM parley.inbox WHERE key = keys[i]));
    END LOOP;
    token := parley.token();
END $$;

-- reset_session is DISCARD ALL, except that it keeps the host's prepared statements and their plans, and can follow a COMMIT in the same
-- round trip. kept has the settings that a pooler made for the connection. It runs with the handler's role and search_path.
CREATE FUNCTION parley.reset_session(kept jsonb) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    prepared text;
BEGIN
    RESET SESSION AUTHORIZATION;
    RESET ROLE;
    RESET ALL;
    EXECUTE 'CLOSE ALL';
    UNLISTEN *;
    DISCARD TEMP;
    DISCARD SEQUENCES;
    PERFORM pg_catalog.pg_advisory_unlock_all();
    FOR prepared IN SELECT s.name FROM pg_catalog.pg_prepared_statement() s WHERE s.from_sql LOOP
        EXECUTE pg_catalog.format('DEALLOCATE %I', prepared);
    END LOOP;
    IF kept IS NOT NULL THEN
        PERFORM pg_catalog.set_config(key, value, false) FROM pg_catalog.jsonb_each_text(kept);
    END IF;
END $$;

-- keep_keys restarts the retention of keys.
CREATE FUNCTION parley.keep_keys(keys uuid[]) RETURNS void LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    PERFORM parley.require_host();
    UPDATE parley.inbox SET at = now() WHERE key = ANY (keys);
END $$;

-- The outbox

-- A row is new until it has a retry_at. Then it is marked: rejected if it has an error, and otherwise held behind a marked row of its
-- session. No index of marked rows has longer entries than the primary key, so any row can be marked.
--
-- Plans are often made while the table is empty, when all indexes look alike. So each search is written to match only one of them:
-- that is the purpose of COLLATE "C" and marked_session. Rows that the transaction has locked stay where they are, and are found by ctid.
ALTER TABLE parley.outbox ADD scheduled_time timestamptz;
DROP INDEX parley.outbox_stuck;
CREATE FUNCTION parley.marked_session(queue text, session_id text, marked boolean) RETURNS bigint LANGUAGE sql IMMUTABLE
    RETURN CASE WHEN marked AND session_id <> '' THEN pg_catalog.hashtextextended(session_id, pg_catalog.hashtextextended(queue, 0)) END;
CREATE INDEX outbox_new ON parley.outbox (queue COLLATE "C", n) WHERE retry_at IS NULL;
CREATE INDEX outbox_marked ON parley.outbox (queue COLLATE "C", retry_at) WHERE retry_at IS NOT NULL;
CREATE INDEX outbox_marked_by_session ON parley.outbox (parley.marked_session(queue, session_id, retry_at IS NOT NULL), n)
    WHERE parley.marked_session(queue, session_id, retry_at IS NOT NULL) IS NOT NULL;

-- long_ago puts a marked row ahead of the ordinary retries, and keeps the order of such rows.
CREATE FUNCTION parley.long_ago(n bigint) RETURNS timestamptz LANGUAGE sql STABLE RETURN pg_catalog.to_timestamp(0) + n * interval '1 microsecond';

-- A marked row that somebody corrects is retried first.
CREATE FUNCTION parley.retry_first() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    NEW.retry_at := parley.long_ago(NEW.n);
    RETURN NEW;
END $$;
CREATE TRIGGER retry_first BEFORE UPDATE ON parley.outbox FOR EACH ROW
    WHEN (OLD.retry_at IS NOT NULL AND (NEW.retry_at IS NULL OR NEW.retry_at = OLD.retry_at)) EXECUTE FUNCTION parley.retry_first();

-- next_outbox_queue returns the first queue after a name that has new rows, or marked ones.
CREATE FUNCTION parley.next_outbox_queue(marked boolean, after text) RETURNS text LANGUAGE plpgsql SECURITY DEFINER AS $$
DECLARE
    least_name text := coalesce(after || chr(1), '');
BEGIN
    PERFORM parley.require_host();
    IF marked THEN
        RETURN (SELECT queue FROM parley.outbox WHERE retry_at IS NOT NULL AND queue COLLATE "C" >= least_name ORDER BY queue COLLATE "C" LIMIT 1);
    END IF;
    RETURN (SELECT queue FROM parley.outbox WHERE retry_at IS NULL AND queue COLLATE "C" >= least_name ORDER BY queue COLLATE "C" LIMIT 1);
END $$;

-- outbox_inserts changes with every insert, even before its commit. It costs the same however many dead rows the table has.
CREATE FUNCTION parley.outbox_inserts() RETURNS bigint LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    PERFORM parley.require_host();
    RETURN coalesce(pg_sequence_last_value('parley.outbox_n_seq'), 0);
END $$;

-- lock_new_rows uses no cursor, because a row with a low number can commit last. It skips rows that another transaction has locked, and
-- their sessions.
CREATE FUNCTION parley.lock_new_rows(queue_name text, most integer) RETURNS tid[] LANGUAGE plpgsql AS $$
DECLARE
    numbers bigint[];
    places tid[];
    skipped_below bigint;
    locked_sessions text[] := '{}';
    further text[];
BEGIN
    LOOP
        SELECT array_agg(n), array_agg(ctid), CASE WHEN max(n) - min(n) < count(*) THEN min(n) ELSE max(n) END INTO numbers, places, skipped_below FROM (
            SELECT n, ctid FROM parley.outbox WHERE queue COLLATE "C" = queue_name AND retry_at IS NULL AND coalesce(session_id, '') <> ALL (locked_sessions)
            ORDER BY n LIMIT most FOR UPDATE SKIP LOCKED) locked;
        further := ARRAY(
            SELECT DISTINCT session_id FROM parley.outbox
            WHERE queue COLLATE "C" = queue_name AND retry_at IS NULL AND n < skipped_below
                AND session_id <> '' AND session_id <> ALL (locked_sessions) AND n <> ALL (numbers));
        IF cardinality(further) = 0 THEN
            RETURN places;
        END IF;
        locked_sessions := locked_sessions || further;
    END LOOP;
END $$;

-- take_rows locks and returns the next new rows of a queue, unless another relay has that queue; or the marked rows that are due. held
-- says that an earlier row of the session is marked, and does not precede this one in the result. The token is for finish_rows.
CREATE FUNCTION parley.take_rows(queue_name text, relay_scope bigint, marked boolean, most integer, most_bytes integer)
RETURNS TABLE (token bytea, held boolean, place tid, taken parley.outbox) LANGUAGE plpgsql SECURITY DEFINER AS $$
DECLARE
    found_row record;
    places tid[];
    sendable bigint[] := '{}';
    any_marked boolean;
    bytes bigint := 0;
BEGIN
    PERFORM parley.require_host(), set_config('idle_in_transaction_session_timeout', '30s', true), set_config('lock_timeout', '2s', true);
    -- No message may be sent whose row a crash could bring back, or take away.
    IF current_setting('synchronous_commit') = 'off' THEN
        PERFORM set_config('synchronous_commit', 'local', true);
    END IF;
    IF marked THEN
        PERFORM pg_advisory_xact_lock(relay_scope); -- a try would never succeed while new rows keep coming
        places := ARRAY(
            SELECT ctid FROM parley.outbox WHERE queue COLLATE "C" = queue_name AND retry_at <= now() ORDER BY retry_at LIMIT most FOR UPDATE SKIP LOCKED);
    ELSIF pg_try_advisory_xact_lock(relay_scope) THEN
        places := parley.lock_new_rows(queue_name, most);
    END IF;
    IF coalesce(cardinality(places), 0) = 0 THEN
        RETURN;
    END IF;
    token := parley.token();
    any_marked := EXISTS (SELECT FROM parley.outbox WHERE queue COLLATE "C" = queue_name AND retry_at IS NOT NULL);
    FOR found_row IN SELECT o.ctid, o AS whole FROM parley.outbox o WHERE o.ctid = ANY (places) ORDER BY o.retry_at, o.n LOOP
        place := found_row.ctid;
        taken := found_row.whole;
        held := false;
        IF any_marked AND taken.session_id <> '' THEN
            held := coalesce((
                SELECT o.n <> ALL (sendable) FROM parley.outbox o
                WHERE parley.marked_session(o.queue, o.session_id, o.retry_at IS NOT NULL) = parley.marked_session(queue_name, taken.session_id, true)
                    AND o.n < taken.n
                ORDER BY o.n DESC LIMIT 1), false);
        END IF;
        IF held THEN
            taken.body := NULL;
            taken.body_bytes := NULL;
        ELSIF marked THEN
            sendable := sendable || taken.n;
        END IF;
        RETURN NEXT;
        bytes := bytes + coalesce(octet_length(taken.body), octet_length(taken.body_bytes), 0) + coalesce(octet_length(taken.properties::text), 0);
        EXIT WHEN bytes >= most_bytes;
    END LOOP;
END $$;

-- finish_rows replaces the sent rows with one receipt, and marks those that stay. A NULL among the errors is a row that is held.
CREATE FUNCTION parley.finish_rows(token bytea, queue_name text, relay_scope bigint, sent tid[], stored bytea, staying tid[], errors text[],
    retry_ms integer, OUT number bigint, OUT earlier bigint[]) LANGUAGE plpgsql SECURITY DEFINER AS $$
DECLARE
    sessions bigint[];
    places tid[];
    unblocked record;
BEGIN
    number := parley.seal(token, queue_name, '', ARRAY[relay_scope], stored, NULL);
    UPDATE parley.outbox o SET error = coalesce(errors[array_position(staying, o.ctid)], o.error), retry_at = now() + retry_ms * interval '1 ms'
        WHERE o.ctid = ANY (staying);
    IF stored IS NULL THEN
        RETURN;
    END IF;
    earlier := parley.latest_receipts(ARRAY[relay_scope], number);
    WITH deleted AS (DELETE FROM parley.outbox WHERE ctid = ANY (sent) RETURNING parley.marked_session(queue, session_id, retry_at IS NOT NULL) AS hash)
    SELECT array_agg(hash) INTO sessions FROM deleted WHERE hash IS NOT NULL;
    -- The rows that waited behind these need not wait for their retry. Waking twice as many as were sent bounds the work.
    FOR unblocked IN SELECT hash, count(*) AS rows_sent FROM unnest(sessions) hash GROUP BY hash LOOP
        places := ARRAY(
            SELECT ctid FROM parley.outbox WHERE parley.marked_session(queue, session_id, retry_at IS NOT NULL) = unblocked.hash
            ORDER BY n LIMIT 2 * unblocked.rows_sent FOR UPDATE SKIP LOCKED);
        UPDATE parley.outbox SET retry_at = parley.long_ago(n) WHERE ctid = ANY (places);
    END LOOP;
END $$;

-- For hosts of version 1, which know no scheduled_time.
CREATE OR REPLACE FUNCTION parley.take_outbox(queue_name text, relay_scope bigint, most integer, most_bytes integer) RETURNS SETOF parley.outbox
LANGUAGE plpgsql SECURITY DEFINER AS $$
DECLARE
    taken parley.outbox;
    bytes bigint := 0;
BEGIN
    PERFORM parley.require_host(), set_config('idle_in_transaction_session_timeout', '30s', true);
    IF NOT pg_try_advisory_xact_lock(relay_scope) THEN
        RETURN;
    END IF;
    FOR taken IN
        SELECT * FROM parley.outbox o
        WHERE o.queue = queue_name AND (o.retry_at IS NULL OR o.retry_at <= now()) AND (o.session_id IS NULL OR o.session_id = '' OR NOT EXISTS (
            SELECT FROM parley.outbox stuck
            WHERE parley.marked_session(stuck.queue, stuck.session_id, stuck.retry_at IS NOT NULL) = parley.marked_session(queue_name, o.session_id, true)
                AND stuck.n < o.n AND coalesce(stuck.retry_at > now(), false)))
        ORDER BY o.n LIMIT most
    LOOP
        IF taken.scheduled_time IS NOT NULL THEN
            taken.delay := least(greatest(taken.scheduled_time, now()), now() + interval '1000 years') - now();
        END IF;
        RETURN NEXT taken;
        bytes := bytes + coalesce(octet_length(taken.body), octet_length(taken.body_bytes), 0) + coalesce(octet_length(taken.properties::text), 0);
        EXIT WHEN bytes >= most_bytes;
    END LOOP;
END $$;

-- outbox_state returns the age of a queue's first row, its number of rejected rows, and the first of those.
CREATE OR REPLACE FUNCTION parley.outbox_state(queue_name text, most integer, OUT lag_ms bigint, OUT stuck bigint, OUT first_stuck jsonb)
LANGUAGE plpgsql SECURITY DEFINER AS $$
DECLARE
    earliest timestamptz := '2000-01-01Z'; -- applications can write any created_at, also an infinite one
BEGIN
    PERFORM parley.require_host();
    lag_ms := coalesce((
        SELECT extract(epoch FROM clock_timestamp() - least(greatest(created_at, earliest), clock_timestamp())) * 1000
        FROM parley.outbox WHERE queue = queue_name ORDER BY n LIMIT 1), 0);
    stuck := (SELECT count(*) FROM parley.outbox WHERE queue COLLATE "C" = queue_name AND retry_at IS NOT NULL AND error IS NOT NULL);
    first_stuck := (SELECT jsonb_agg(s) FROM (
        SELECT id, left(queue, 300) AS queue, left(session_id, 300) AS session_id, least(greatest(created_at, earliest), now()) AS created, error
        FROM parley.outbox WHERE queue COLLATE "C" = queue_name AND retry_at IS NOT NULL AND error IS NOT NULL ORDER BY n LIMIT most) s);
END $$;

-- Settings and privileges

DO $$
DECLARE
    entry_point regprocedure;
    host_role regrole;
BEGIN
    FOR entry_point IN SELECT oid FROM pg_proc WHERE pronamespace = 'parley'::regnamespace AND prosecdef LOOP
        EXECUTE format('ALTER FUNCTION %s SET search_path = pg_catalog, pg_temp SET plan_cache_mode = force_generic_plan '
            'SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off', entry_point);
    END LOOP;
    -- Every role that hosts connect as gets the new functions.
    FOR host_role IN SELECT grantee FROM pg_proc, aclexplode(proacl) WHERE pg_proc.oid = 'parley.describe'::regproc AND grantee <> 0 LOOP
        EXECUTE format('GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA parley TO %s', host_role);
    END LOOP;
END $$;

REVOKE ALL ON ALL FUNCTIONS IN SCHEMA parley FROM PUBLIC;
-- A handler may have switched to any role by the time of the first two. seal needs the claim's token. An index calls the third.
GRANT EXECUTE ON FUNCTION parley.seal, parley.reset_session, parley.marked_session TO PUBLIC;
