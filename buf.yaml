version: v2
modules:
  - path: proto
lint:
  use:
    - STANDARD
breaking:
  use:
    - FILE
  except:
    # The first release named no Go package. The options with which its users chose one still override ours.
    - FILE_SAME_GO_PACKAGE
  ignore_only:
    # create_time_deltas: what fitted into sint32 has the same bytes as sint64.
    FIELD_SAME_TYPE:
      - proto/millrace/v1alpha1/record.proto
  ignore:
    # Reserved in the first release, which answered each of its calls with UNSUPPORTED.
    - proto/millrace/v1alpha1/groups.proto
