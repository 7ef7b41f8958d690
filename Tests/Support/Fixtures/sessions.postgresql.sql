CREATE TABLE public.fencing_tokens (
    resource text NOT NULL COLLATE pg_catalog."C",
    token bigint NOT NULL
);
CREATE TABLE public.schema_versions (
    component text NOT NULL COLLATE pg_catalog."C",
    version bigint NOT NULL
);
CREATE TABLE public.session_revocations (
    user_name text NOT NULL COLLATE pg_catalog."C",
    identifier text NOT NULL,
    revoked_ms bigint NOT NULL,
    exception text
);
CREATE TABLE public.sessions (
    digest text NOT NULL COLLATE pg_catalog."C",
    version text NOT NULL,
    user_name text COLLATE pg_catalog."C",
    record text NOT NULL,
    delete_after_ms bigint NOT NULL
);
INSERT INTO public.schema_versions VALUES ('session', 1);
INSERT INTO public.session_revocations VALUES ('bob', 'F45cchfO5DG', 1798232124150, NULL);
INSERT INTO public.sessions VALUES ('43a78a79edad2aeb54e45c1550aceb60', 'zdFir9gBb6b', 'ada', '1:1,4:live,0:,22:DEsFFBLKPT_6nfu-R70voG,22:0c9iOFMyzi7rhBBOeJh5lc,3:ada,6:laptop,13:1798232124141,13:1798232124141,13:1832792124141,13:1832792124141,0:,1:0,1:1,1:1,11:zdFir9gBb6b,1:1,4:cart,1:3,', 1832792724141);
INSERT INTO public.sessions VALUES ('3bc3cc8117b89a7233d79ea3e1618c31', 'FvfFCJjOclW', 'bob', '1:1,4:live,0:,22:4rG7_jimq1t7u-Y2YWCv5h,22:HkLriS6UG4I9MD9e2hUEsB,3:bob,6:laptop,13:1798232124147,13:1798232124147,13:1832792124147,13:1832792124147,0:,1:0,1:1,1:1,11:FvfFCJjOclW,1:1,4:cart,1:3,', 1832792724147);
ALTER TABLE ONLY public.fencing_tokens
    ADD CONSTRAINT fencing_tokens_pkey PRIMARY KEY (resource);
ALTER TABLE ONLY public.schema_versions
    ADD CONSTRAINT schema_versions_pkey PRIMARY KEY (component);
ALTER TABLE ONLY public.session_revocations
    ADD CONSTRAINT session_revocations_pkey PRIMARY KEY (user_name);
ALTER TABLE ONLY public.sessions
    ADD CONSTRAINT sessions_pkey PRIMARY KEY (digest);
CREATE INDEX sessions_by_end ON public.sessions USING btree (delete_after_ms);
CREATE INDEX sessions_by_user ON public.sessions USING btree (user_name) WHERE (user_name IS NOT NULL);
