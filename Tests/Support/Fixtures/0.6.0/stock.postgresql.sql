SET statement_timeout = 0;
SET lock_timeout = 0;
SET idle_in_transaction_session_timeout = 0;
SET client_encoding = 'UTF8';
SET standard_conforming_strings = on;
SELECT pg_catalog.set_config('search_path', '', false);
SET check_function_bodies = false;
SET xmloption = content;
SET client_min_messages = warning;
SET row_security = off;
SET default_tablespace = '';
SET default_table_access_method = heap;
CREATE TABLE public.fencing_tokens (
    resource text NOT NULL COLLATE pg_catalog."C",
    token bigint NOT NULL
);
CREATE TABLE public.schema_versions (
    component text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL
);
CREATE TABLE public.stock_holds (
    name text NOT NULL COLLATE pg_catalog."C",
    state text NOT NULL,
    request text NOT NULL,
    lines text NOT NULL,
    shortfalls text NOT NULL,
    backordered bigint NOT NULL,
    key_ms bigint NOT NULL,
    created_ms bigint NOT NULL,
    expires_ms bigint NOT NULL,
    ended_ms bigint
);
CREATE TABLE public.stock_imports (
    name text NOT NULL COLLATE pg_catalog."C",
    digest text NOT NULL COLLATE pg_catalog."C",
    applied_ms bigint NOT NULL,
    key_ms bigint NOT NULL
);
CREATE TABLE public.stock_levels (
    sku text NOT NULL COLLATE pg_catalog."C",
    location text NOT NULL COLLATE pg_catalog."C",
    on_hand bigint NOT NULL,
    held bigint NOT NULL,
    backordered bigint NOT NULL,
    incoming bigint NOT NULL,
    backorder_limit bigint NOT NULL,
    safety_stock bigint NOT NULL,
    version bigint NOT NULL,
    count_token bigint NOT NULL,
    CONSTRAINT stock_levels_backordered_check CHECK ((backordered >= 0)),
    CONSTRAINT stock_levels_check CHECK ((((on_hand - held) - backordered) >= (- backorder_limit))),
    CONSTRAINT stock_levels_held_check CHECK ((held >= 0)),
    CONSTRAINT stock_levels_on_hand_check CHECK ((on_hand >= 0))
);
CREATE TABLE public.stock_memory (
    oldest_key_ms bigint NOT NULL,
    key_life_ms bigint
);
CREATE TABLE public.stock_movements (
    sku text NOT NULL COLLATE pg_catalog."C",
    location text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL,
    kind text NOT NULL,
    quantity bigint NOT NULL,
    cause text NOT NULL,
    note text,
    moved_ms bigint NOT NULL
);
CREATE TABLE public.stock_requests (
    name text NOT NULL COLLATE pg_catalog."C",
    request text NOT NULL,
    key_ms bigint NOT NULL
);
CREATE TABLE public.stock_room_buyers (
    room text NOT NULL COLLATE pg_catalog."C",
    place bigint NOT NULL,
    process text NOT NULL COLLATE pg_catalog."C",
    buyer bigint NOT NULL
);
CREATE TABLE public.stock_rooms (
    name text NOT NULL COLLATE pg_catalog."C",
    reports text NOT NULL
);
INSERT INTO public.schema_versions VALUES ('stock', 3);
INSERT INTO public.stock_holds VALUES ('sold', 'committed', 'refuse
2 mug', '[{"sku":"mug","location":"berlin","quantity":2,"backordered":0,"returned":0}]', '[]', 0, 1799506948932, 1799506948975, 1799510548975, 1799506949078);
INSERT INTO public.stock_holds VALUES ('held', 'active', 'refuse
3 mug', '[{"sku":"mug","location":"berlin","quantity":3,"backordered":0,"returned":0}]', '[]', 0, 1799506949131, 1799506949180, 1799510549180, NULL);
INSERT INTO public.stock_levels VALUES ('mug', 'berlin', 8, 3, 0, 0, 0, 0, 1799506948879, 0);
INSERT INTO public.stock_memory VALUES (1796914948886, 2592000000);
INSERT INTO public.stock_movements VALUES ('mug', 'berlin', 1799506948878, 'received', 10, 'delivery', NULL, 1799506948877);
INSERT INTO public.stock_movements VALUES ('mug', 'berlin', 1799506948879, 'sold', -2, 'sold', NULL, 1799506949078);
INSERT INTO public.stock_requests VALUES ('delivery', 'receive berlin
10 mug', 1799506948817);
ALTER TABLE ONLY public.fencing_tokens
    ADD CONSTRAINT fencing_tokens_pkey PRIMARY KEY (resource);
ALTER TABLE ONLY public.schema_versions
    ADD CONSTRAINT schema_versions_pkey PRIMARY KEY (component);
ALTER TABLE ONLY public.stock_holds
    ADD CONSTRAINT stock_holds_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.stock_imports
    ADD CONSTRAINT stock_imports_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.stock_levels
    ADD CONSTRAINT stock_levels_pkey PRIMARY KEY (sku, location);
ALTER TABLE ONLY public.stock_memory
    ADD CONSTRAINT stock_memory_pkey PRIMARY KEY (oldest_key_ms);
ALTER TABLE ONLY public.stock_movements
    ADD CONSTRAINT stock_movements_pkey PRIMARY KEY (sku, location, version);
ALTER TABLE ONLY public.stock_requests
    ADD CONSTRAINT stock_requests_pkey PRIMARY KEY (name);
ALTER TABLE ONLY public.stock_room_buyers
    ADD CONSTRAINT stock_room_buyers_pkey PRIMARY KEY (room, place);
ALTER TABLE ONLY public.stock_rooms
    ADD CONSTRAINT stock_rooms_pkey PRIMARY KEY (name);
CREATE INDEX stock_holds_backordered ON public.stock_holds USING btree (created_ms) WHERE (backordered > 0);
CREATE INDEX stock_holds_by_end ON public.stock_holds USING btree (ended_ms) WHERE (ended_ms IS NOT NULL);
CREATE INDEX stock_holds_by_expiry ON public.stock_holds USING btree (expires_ms) WHERE (state = 'active'::text);
