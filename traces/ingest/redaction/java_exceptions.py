"""The exception classes of the JDK, ZooKeeper and its libraries that a server can log.

The names are listed in full, because a package prefix proves nothing: a user's class may be in ``org.apache``.
"""

CLASSES_BY_PACKAGE = {
    "io.netty.channel": """
        AbstractChannel$AnnotatedConnectException AbstractChannel$AnnotatedNoRouteToHostException
        AbstractChannel$AnnotatedSocketException ChannelException ChannelPipelineException ConnectTimeoutException
        EventLoopException ExtendedClosedChannelException StacklessClosedChannelException
    """,
    "io.netty.channel.group": "ChannelGroupException",
    "io.netty.channel.pool": """
        FixedChannelPool$AcquireTimeoutException SimpleChannelPool$ChannelPoolFullException
    """,
    "io.netty.channel.socket": "ChannelOutputShutdownException",
    "io.netty.channel.unix": "Errors$NativeConnectException Errors$NativeIoException",
    "io.netty.handler.codec": """
        CodecException CorruptedFrameException DecoderException EncoderException MessageAggregationException
        PrematureChannelClosureException TooLongFrameException UnsupportedMessageTypeException
    """,
    "io.netty.handler.ssl": """
        NotSslRecordException OpenSslCertificateException ReferenceCountedOpenSslEngine$NativeSslException
        ReferenceCountedOpenSslEngine$OpenSslException ReferenceCountedOpenSslEngine$OpenSslHandshakeException
        SslClosedEngineException SslHandshakeTimeoutException StacklessSSLHandshakeException
    """,
    "io.netty.handler.timeout": "ReadTimeoutException TimeoutException WriteTimeoutException",
    "io.netty.util": """
        IllegalReferenceCountException LeakPresenceDetector$AllocationProhibitedException ResourceLeakException
    """,
    "io.netty.util.concurrent": "BlockingOperationException DefaultPromise$LeanCancellationException",
    "io.netty.util.internal": "OutOfDirectMemoryError",
    "java.io": """
        CharConversionException EOFException FileNotFoundException IOError IOException InterruptedIOException
        InvalidClassException InvalidObjectException NotActiveException NotSerializableException ObjectStreamException
        OptionalDataException StreamCorruptedException SyncFailedException UTFDataFormatException UncheckedIOException
        UnsupportedEncodingException WriteAbortedException
    """,
    "java.lang": """
        AbstractMethodError ArithmeticException ArrayIndexOutOfBoundsException ArrayStoreException AssertionError
        BootstrapMethodError ClassCastException ClassCircularityError ClassFormatError ClassNotFoundException
        CloneNotSupportedException EnumConstantNotPresentException Error Exception ExceptionInInitializerError
        IllegalAccessError IllegalAccessException IllegalArgumentException IllegalCallerException
        IllegalMonitorStateException IllegalStateException IllegalThreadStateException IncompatibleClassChangeError
        IndexOutOfBoundsException InstantiationError InstantiationException InternalError InterruptedException
        LayerInstantiationException LinkageError NegativeArraySizeException NoClassDefFoundError NoSuchFieldError
        NoSuchFieldException NoSuchMethodError NoSuchMethodException NullPointerException NumberFormatException
        OutOfMemoryError ReflectiveOperationException RuntimeException SecurityException StackOverflowError
        StringIndexOutOfBoundsException TypeNotPresentException UnknownError UnsatisfiedLinkError
        UnsupportedClassVersionError UnsupportedOperationException VerifyError VirtualMachineError
    """,
    "java.lang.reflect": """
        GenericSignatureFormatError InaccessibleObjectException InvocationTargetException
        MalformedParameterizedTypeException MalformedParametersException Proxy$InvocationException
        UndeclaredThrowableException
    """,
    "java.net": """
        BindException ConnectException HttpRetryException MalformedURLException NoRouteToHostException
        PortUnreachableException ProtocolException SocketException SocketTimeoutException URISyntaxException
        UnknownHostException UnknownServiceException
    """,
    "java.nio": """
        BufferOverflowException BufferUnderflowException InvalidMarkException ReadOnlyBufferException
    """,
    "java.nio.channels": """
        AcceptPendingException AlreadyBoundException AlreadyConnectedException AsynchronousCloseException
        CancelledKeyException ClosedByInterruptException ClosedChannelException ClosedSelectorException
        ConnectionPendingException FileLockInterruptionException IllegalBlockingModeException
        IllegalChannelGroupException IllegalSelectorException InterruptedByTimeoutException
        NoConnectionPendingException NonReadableChannelException NonWritableChannelException NotYetBoundException
        NotYetConnectedException OverlappingFileLockException ReadPendingException ShutdownChannelGroupException
        UnresolvedAddressException UnsupportedAddressTypeException WritePendingException
    """,
    "java.nio.charset": """
        CharacterCodingException CoderMalfunctionError IllegalCharsetNameException MalformedInputException
        UnmappableCharacterException UnsupportedCharsetException
    """,
    "java.nio.file": """
        AccessDeniedException AtomicMoveNotSupportedException ClosedDirectoryStreamException ClosedFileSystemException
        ClosedWatchServiceException DirectoryIteratorException DirectoryNotEmptyException FileAlreadyExistsException
        FileSystemAlreadyExistsException FileSystemException FileSystemLoopException FileSystemNotFoundException
        InvalidPathException NoSuchFileException NotDirectoryException NotLinkException ProviderMismatchException
        ProviderNotFoundException ReadOnlyFileSystemException
    """,
    "java.nio.file.attribute": "UserPrincipalNotFoundException",
    "java.security": """
        AccessControlException DigestException GeneralSecurityException InvalidAlgorithmParameterException
        InvalidKeyException InvalidParameterException KeyException KeyManagementException KeyStoreException
        NoSuchAlgorithmException NoSuchProviderException PrivilegedActionException ProviderException
        SignatureException UnrecoverableEntryException UnrecoverableKeyException
    """,
    "java.security.cert": """
        CRLException CertPathBuilderException CertPathValidatorException CertStoreException
        CertificateEncodingException CertificateException CertificateExpiredException CertificateNotYetValidException
        CertificateParsingException CertificateRevokedException
    """,
    "java.security.spec": "InvalidKeySpecException InvalidParameterSpecException",
    "java.util": """
        ConcurrentModificationException EmptyStackException FormatterClosedException IllegalFormatException
        IllformedLocaleException InputMismatchException InvalidPropertiesFormatException MissingResourceException
        NoSuchElementException ServiceConfigurationError TooManyListenersException
    """,
    "java.util.concurrent": """
        BrokenBarrierException CancellationException CompletionException ExecutionException RejectedExecutionException
        TimeoutException
    """,
    "java.util.jar": "JarException",
    "java.util.regex": "PatternSyntaxException",
    "java.util.zip": "DataFormatException ZipError ZipException",
    "javax.crypto": """
        AEADBadTagException BadPaddingException CryptoPolicyParser$ParsingException DecapsulateException
        ExemptionMechanismException IllegalBlockSizeException NoSuchPaddingException ShortBufferException
    """,
    "javax.management": """
        AttributeNotFoundException BadAttributeValueExpException BadBinaryOpValueExpException
        BadStringOperationException InstanceAlreadyExistsException InstanceNotFoundException IntrospectionException
        InvalidApplicationException InvalidAttributeValueException JMException JMRuntimeException
        ListenerNotFoundException MBeanException MBeanRegistrationException MalformedObjectNameException
        NotCompliantMBeanException OperationsException ReflectionException RuntimeErrorException RuntimeMBeanException
        RuntimeOperationsException ServiceNotFoundException
    """,
    "javax.net.ssl": """
        SSLException SSLHandshakeException SSLKeyException SSLPeerUnverifiedException SSLProtocolException
    """,
    "javax.security.auth": "DestroyFailedException RefreshFailedException",
    "javax.security.auth.callback": "UnsupportedCallbackException",
    "javax.security.auth.login": """
        AccountException AccountExpiredException AccountLockedException AccountNotFoundException CredentialException
        CredentialExpiredException CredentialNotFoundException FailedLoginException LoginException
    """,
    "javax.security.cert": """
        CertificateEncodingException CertificateException CertificateExpiredException CertificateNotYetValidException
        CertificateParsingException
    """,
    "javax.security.sasl": "AuthenticationException SaslException",
    "org.apache.zookeeper": """
        ClientCnxn$ConnectionTimeoutException ClientCnxn$EndOfStreamException ClientCnxn$RWServerFoundException
        ClientCnxn$SessionExpiredException ClientCnxn$SessionTimeoutException KeeperException
        KeeperException$APIErrorException KeeperException$AuthFailedException KeeperException$BadArgumentsException
        KeeperException$BadVersionException KeeperException$ConnectionLossException
        KeeperException$DataInconsistencyException KeeperException$EphemeralOnLocalSessionException
        KeeperException$InvalidACLException KeeperException$InvalidCallbackException
        KeeperException$MarshallingErrorException KeeperException$NoAuthException
        KeeperException$NoChildrenForEphemeralsException KeeperException$NoNodeException
        KeeperException$NoWatcherException KeeperException$NodeExistsException KeeperException$NotEmptyException
        KeeperException$NotReadOnlyException KeeperException$OperationTimeoutException
        KeeperException$QuotaExceededException KeeperException$ReconfigDisabledException
        KeeperException$RequestTimeoutException KeeperException$RuntimeInconsistencyException
        KeeperException$SessionClosedRequireAuthException KeeperException$SessionExpiredException
        KeeperException$SessionMovedException KeeperException$SystemErrorException
        KeeperException$ThrottledOpException KeeperException$UnimplementedException
        KeeperException$UnknownSessionException Shell$ExitCodeException
    """,
    "org.apache.zookeeper.common": """
        ConfigException X509Exception X509Exception$KeyManagerException X509Exception$SSLContextException
        X509Exception$TrustManagerException
    """,
    "org.apache.zookeeper.metrics": "MetricsProviderLifeCycleException",
    "org.apache.zookeeper.server": """
        ClientCnxnLimitException RequestProcessor$RequestProcessorException ServerCnxn$CloseRequestException
        ServerCnxn$EndOfStreamException ZooKeeperServer$MissingSessionException
    """,
    "org.apache.zookeeper.server.admin": "AdminServer$AdminServerException",
    "org.apache.zookeeper.server.persistence": """
        FileTxnSnapLog$DatadirException FileTxnSnapLog$LogDirContentCheckException
        FileTxnSnapLog$SnapDirContentCheckException TxnLogToolkit$TxnLogToolkitException
        TxnLogToolkit$TxnLogToolkitParseException
    """,
    "org.apache.zookeeper.server.quorum": """
        Leader$XidRolloverException QuorumCnxManager$InitialMessage$InitialMessageException
        QuorumPeerConfig$ConfigException SyncThrottleException
    """,
    "org.eclipse.jetty.http": """
        BadMessageException HttpParser$IllegalCharacterException MultiPartParser$IllegalCharacterException
    """,
    "org.eclipse.jetty.http.compression": "EncodingException",
    "org.eclipse.jetty.io": "EofException QuietException RuntimeIOException",
    "org.eclipse.jetty.util": """
        MultiException SharedBlockingCallback$BlockerFailedException SharedBlockingCallback$BlockerTimeoutException
        TopologicalSort$CyclicException Utf8Appendable$NotUtf8Exception
    """,
    "org.ietf.jgss": "GSSException",
    "org.xerial.snappy": "SnappyError SnappyException SnappyIOException",
    "sun.net": "ConnectionResetException TelnetProtocolException",
    "sun.net.ftp": "FtpLoginException FtpProtocolException",
    "sun.net.smtp": "SmtpProtocolException",
    "sun.nio.ch": "Reflect$ReflectionError",
    "sun.nio.fs": "UnixException",
    "sun.security.krb5": "Asn1Exception KrbCryptoException KrbException RealmException",
    "sun.security.krb5.internal": "KRBError KdcErrException KrbApErrException KrbErrException",
    "sun.security.pkcs": "ParsingException",
    "sun.security.provider": "PolicyParser$ParsingException",
    "sun.security.provider.certpath": "PKIX$CertStoreTypeException SunCertPathBuilderException",
    "sun.security.timestamp": "TSResponse$TimestampException",
    "sun.security.util": "ChannelBindingException PendingException PropertyExpander$ExpandException",
    "sun.security.validator": "ValidatorException",
    "sun.security.x509": "CertException CertParseError",
}
QUALIFIED_NAMES = frozenset(
    f"{package}.{name}" for package, names in CLASSES_BY_PACKAGE.items() for name in names.split()
)
SIMPLE_NAMES = frozenset(
    name.rpartition("$")[2] for names in CLASSES_BY_PACKAGE.values() for name in names.split()
)
