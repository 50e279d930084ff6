-- Version 1 of Parley's schema.
--
-- A plugin's role has no privilege on these tables. It reaches them through the functions below, which handlers must not be able to use.
-- A handler's SQL always runs after parley.claim, in the same transaction, and cannot end that transaction. So a transaction that has no
-- id yet is the host's, and only parley.claim reveals the token that parley.seal requires.

CREATE TABLE parley.installation (
    only_row  boolean PRIMARY KEY DEFAULT true CHECK (only_row),
    version   integer NOT NULL,
    namespace text NOT NULL,
    source    text NOT NULL DEFAULT left(replace(gen_random_uuid()::text, '-', ''), 12),
    secret    bytea NOT NULL DEFAULT uuid_send(gen_random_uuid()) || uuid_send(gen_random_uuid())
);

-- Which host sweeps. It only avoids duplicate work: concurrent sweeps are safe.
CREATE TABLE parley.sweeper (
    only_row boolean PRIMARY KEY DEFAULT true CHECK (only_row),
    holder   text NOT NULL,
    until    timestamptz NOT NULL
);

-- One row per handled message. fate says that the handler dead-lettered or deferred it.
CREATE TABLE parley.inbox (
    key       uuid PRIMARY KEY,
    at        timestamptz NOT NULL DEFAULT now(),
    resubmits integer NOT NULL,
    queue     text NOT NULL,
    fate      jsonb
);
CREATE INDEX inbox_by_age ON parley.inbox (queue, at);

-- Receipts: the broker effects of committed transactions. A scope is a session, conversation group, conversation or outbox queue whose
-- receipts are applied in order; 0 is none. A receipt has a row for each of its scopes, and only the first has the effects.
CREATE SEQUENCE parley.receipt_numbers;
CREATE TABLE parley.pending (
    n       bigint NOT NULL,
    scope   bigint NOT NULL,
    queue   text NOT NULL,
    grp     text NOT NULL,
    effects bytea,
    PRIMARY KEY (n, scope)
) WITH (autovacuum_vacuum_scale_factor = 0.05);
CREATE INDEX pending_by_scope ON parley.pending (scope, n) WHERE scope <> 0;

CREATE TABLE parley.outbox (
    n              bigint GENERATED ALWAYS AS IDENTITY,
    id             uuid NOT NULL DEFAULT gen_random_uuid(),
    queue          text NOT NULL,
    body           text,
    body_bytes     bytea,
    message_id     text,
    message_type   text,
    session_id     text,
    properties     jsonb CONSTRAINT properties_is_an_object CHECK (jsonb_typeof(properties) = 'object'),
    content_type   text,
    correlation_id text,
    subject        text,
    reply_to       text,
    delay          interval,
    time_to_live   interval,
    traceparent    text,
    tracestate     text,
    created_at     timestamptz NOT NULL DEFAULT clock_timestamp(),
    error          text,
    retry_at       timestamptz,
    PRIMARY KEY (queue, n),
    CONSTRAINT body_or_body_bytes CHECK (body IS NULL OR body_bytes IS NULL),
    CONSTRAINT body_at_most_100_mib CHECK (coalesce(octet_length(body), octet_length(body_bytes), 0) <= 104857600),
    CONSTRAINT properties_at_most_1_mib CHECK (pg_column_size(properties) <= 1048576)
) WITH (autovacuum_vacuum_scale_factor = 0.02);
CREATE INDEX outbox_stuck ON parley.outbox (queue, session_id, n) WHERE retry_at IS NOT NULL;

CREATE FUNCTION parley.require_host() RETURNS void LANGUAGE plpgsql AS $$
BEGIN
    IF pg_current_xact_id_if_assigned() IS NOT NULL THEN
        RAISE insufficient_privilege USING MESSAGE = 'the functions of schema parley are for the host, not for handlers';
    END IF;
END $$;

CREATE FUNCTION parley.token() RETURNS bytea LANGUAGE plpgsql AS $$
BEGIN
    RETURN (SELECT sha256(secret || xid8send(pg_current_xact_id())) FROM parley.installation WHERE only_row);
END $$;

-- The newest receipt of each scope whose number is below a limit.
CREATE FUNCTION parley.latest_receipts(scopes bigint[], below bigint) RETURNS bigint[] LANGUAGE plpgsql AS $$
BEGIN
    RETURN ARRAY(
        SELECT latest.n FROM unnest(scopes) AS s (scope),
            LATERAL (SELECT p.n FROM parley.pending p WHERE p.scope = s.scope AND p.scope <> 0 AND p.n < below ORDER BY p.n DESC LIMIT 1) latest);
END $$;

CREATE FUNCTION parley.add_receipt(queue_name text, group_name text, scopes bigint[], stored bytea) RETURNS bigint LANGUAGE plpgsql AS $$
DECLARE
    number bigint := nextval('parley.receipt_numbers');
BEGIN
    INSERT INTO parley.pending VALUES (number, coalesce(scopes[1], 0), queue_name, group_name, stored);
    FOR i IN 2 .. coalesce(cardinality(scopes), 0) LOOP
        INSERT INTO parley.pending VALUES (number, scopes[i], queue_name, group_name, NULL);
    END LOOP;
    RETURN number;
END $$;

CREATE FUNCTION parley.describe(OUT version integer, OUT namespace text, OUT source text) LANGUAGE sql SECURITY DEFINER AS $$
    SELECT version, namespace, source FROM parley.installation
$$;

-- claim starts a handler's transaction. It waits for other transactions on the same messages and scopes. handled maps the key of each
-- message that an earlier transaction handled to its fate.
CREATE FUNCTION parley.claim(queue_name text, keys uuid[], resubmit_counts integer[], scopes bigint[], lock_ms integer, run_ms integer,
    OUT token bytea, OUT earlier bigint[], OUT handled jsonb) LANGUAGE plpgsql SECURITY DEFINER AS $$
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
        -- A message that its handler dead-lettered runs again once it is resubmitted.
        UPDATE parley.inbox SET fate = NULL, resubmits = resubmit_counts[i], at = now()
            WHERE key = keys[i] AND fate IS NOT NULL AND resubmits < resubmit_counts[i];
        CONTINUE WHEN FOUND;
        handled := coalesce(handled, '{}') || jsonb_build_object(keys[i], (SELECT fate FROM parley.inbox WHERE key = keys[i]));
    END LOOP;
    token := parley.token();
END $$;

-- seal stores the fates and the receipt of a handler's transaction, and returns the receipt's number; 0 if it has no effects.
CREATE FUNCTION parley.seal(token bytea, queue_name text, group_name text, scopes bigint[], stored bytea, fates jsonb) RETURNS bigint
LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    IF token IS DISTINCT FROM parley.token() THEN
        RAISE insufficient_privilege USING MESSAGE = 'the functions of schema parley are for the host, not for handlers';
    END IF;
    IF fates IS NOT NULL THEN
        UPDATE parley.inbox i SET fate = f.value FROM jsonb_each(fates) f WHERE i.key = f.key::uuid;
    END IF;
    IF stored IS NULL THEN
        RETURN 0;
    END IF;
    RETURN parley.add_receipt(queue_name, group_name, scopes, stored);
END $$;

CREATE FUNCTION parley.lead_sweep(candidate text, lease_ms integer) RETURNS boolean LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    PERFORM parley.require_host();
    INSERT INTO parley.sweeper AS s (holder, until) VALUES (candidate, now() + lease_ms * interval '1 ms')
        ON CONFLICT (only_row) DO UPDATE SET holder = excluded.holder, until = excluded.until
        WHERE s.holder = candidate OR s.until NOT BETWEEN now() AND now() + interval '1 hour';
    RETURN FOUND;
END $$;

CREATE FUNCTION parley.list_receipts(after bigint, most integer) RETURNS TABLE (n bigint, queue text) LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    PERFORM parley.require_host();
    RETURN QUERY SELECT p.n, p.queue FROM parley.pending p WHERE p.n > after AND p.effects IS NOT NULL ORDER BY p.n LIMIT most;
END $$;

CREATE FUNCTION parley.read_receipt(number bigint) RETURNS TABLE (grp text, effects bytea, earlier bigint[]) LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    PERFORM parley.require_host();
    RETURN QUERY SELECT p.grp, p.effects, parley.latest_receipts(ARRAY(SELECT s.scope FROM parley.pending s WHERE s.n = number), number)
        FROM parley.pending p WHERE p.n = number AND p.effects IS NOT NULL;
END $$;

CREATE FUNCTION parley.delete_receipts(numbers bigint[]) RETURNS void LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    PERFORM parley.require_host();
    DELETE FROM parley.pending WHERE n = ANY (numbers);
END $$;

-- next_queue returns the first queue after a name that has rows in the inbox, or in the outbox. It reads one index entry.
CREATE FUNCTION parley.next_queue(in_outbox boolean, after text) RETURNS text LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    PERFORM parley.require_host();
    IF in_outbox THEN
        RETURN CASE WHEN after IS NULL THEN (SELECT min(queue) FROM parley.outbox) ELSE (SELECT min(queue) FROM parley.outbox WHERE queue > after) END;
    END IF;
    RETURN (SELECT min(queue) FROM parley.inbox WHERE queue > coalesce(after, ''));
END $$;

CREATE FUNCTION parley.delete_keys(queue_name text, cutoff timestamptz, most integer) RETURNS integer LANGUAGE plpgsql SECURITY DEFINER AS $$
DECLARE
    deleted integer;
BEGIN
    PERFORM parley.require_host();
    DELETE FROM parley.inbox WHERE key = ANY (ARRAY(
        SELECT key FROM parley.inbox WHERE queue = queue_name AND at < cutoff ORDER BY at LIMIT most FOR UPDATE SKIP LOCKED));
    GET DIAGNOSTICS deleted = ROW_COUNT;
    RETURN deleted;
END $$;

-- take_outbox returns the next rows of a queue, unless another relay has that queue. It uses no cursor, because a row with a low number
-- can commit last. A rejected row waits for its retry, and so do the later rows of its session.
CREATE FUNCTION parley.take_outbox(queue_name text, relay_scope bigint, most integer, most_bytes integer) RETURNS SETOF parley.outbox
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
            WHERE stuck.queue = queue_name AND stuck.session_id = o.session_id AND stuck.n < o.n AND stuck.retry_at > now()))
        ORDER BY o.n LIMIT most
    LOOP
        RETURN NEXT taken;
        bytes := bytes + coalesce(octet_length(taken.body), octet_length(taken.body_bytes), 0) + coalesce(octet_length(taken.properties::text), 0);
        EXIT WHEN bytes >= most_bytes;
    END LOOP;
END $$;

-- relay_outbox replaces the sent rows with one receipt, and marks the rejected ones.
CREATE FUNCTION parley.relay_outbox(queue_name text, relay_scope bigint, sent bigint[], stored bytea, rejected bigint[], errors text[], retry_ms integer,
    OUT number bigint, OUT earlier bigint[]) LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    PERFORM parley.require_host();
    UPDATE parley.outbox o SET error = r.error, retry_at = now() + retry_ms * interval '1 ms'
        FROM unnest(rejected, errors) AS r (n, error) WHERE o.queue = queue_name AND o.n = r.n;
    number := 0;
    IF stored IS NOT NULL THEN
        DELETE FROM parley.outbox WHERE queue = queue_name AND n = ANY (sent);
        number := parley.add_receipt(queue_name, '', ARRAY[relay_scope], stored);
        earlier := parley.latest_receipts(ARRAY[relay_scope], number);
    END IF;
END $$;

-- outbox_state returns the age of a queue's first row, its number of rejected rows, and the first of those.
CREATE FUNCTION parley.outbox_state(queue_name text, most integer, OUT lag_ms bigint, OUT stuck bigint, OUT first_stuck jsonb)
LANGUAGE plpgsql SECURITY DEFINER AS $$
BEGIN
    PERFORM parley.require_host();
    lag_ms := coalesce((SELECT extract(epoch FROM clock_timestamp() - created_at) * 1000 FROM parley.outbox WHERE queue = queue_name ORDER BY n LIMIT 1), 0);
    stuck := (SELECT count(*) FROM parley.outbox WHERE queue = queue_name AND retry_at IS NOT NULL);
    first_stuck := (SELECT jsonb_agg(s) FROM (
        SELECT id, left(queue, 300) AS queue, left(session_id, 300) AS session_id, created_at AS created, error FROM parley.outbox
        WHERE queue = queue_name AND retry_at IS NOT NULL ORDER BY session_id, n LIMIT most) s);
END $$;

-- The entry points run with the owner's rights, so they must not depend on the caller's search_path. Their tables swing between empty
-- and large faster than statistics follow, so their plans are pinned to the indexes.
DO $$
DECLARE
    entry_point regprocedure;
BEGIN
    FOR entry_point IN SELECT oid FROM pg_proc WHERE pronamespace = 'parley'::regnamespace AND prosecdef LOOP
        EXECUTE format('ALTER FUNCTION %s SET search_path = pg_catalog, pg_temp SET plan_cache_mode = force_generic_plan '
            'SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off', entry_point);
    END LOOP;
END $$;

REVOKE ALL ON ALL FUNCTIONS IN SCHEMA parley FROM PUBLIC;
GRANT USAGE ON SCHEMA parley TO PUBLIC;
