namespace Raft.Actors.Protocol.Serialization;

/// <summary>
/// Declares a message's fields once, in wire order, for both reading and writing: <c>new(f.Index(m?.Index),
/// f.Text(m?.Reason))</c>.
/// </summary>
/// <param name="fields">Writes or reads each field.</param>
/// <param name="message">The message to write; null when reading.</param>
/// <returns>The message that was read. When writing, an unused copy.</returns>
internal delegate T Layout<T>(ref Fields fields, T? message)
    where T : class;

/// <summary>
/// Executes a <see cref="Layout{T}"/> for reading or writing. Each method either reads a field, or writes the given value and
/// returns it, so a message's reader and writer cannot diverge.
/// </summary>
internal ref struct Fields
{
    private readonly bool _isReading;
    private WireReader _reader;
    private WireWriter _writer;

    private Fields(WireReader reader)
    {
        _reader = reader;
        _isReading = true;
    }

    private Fields(WireWriter writer) => _writer = writer;

    private delegate T ReadField<out T>(ref WireReader reader);

    /// <summary>False if the sender's release ends the message here. It guards each field that a later release appends.</summary>
    public readonly bool HasMore => !_isReading || _reader.Remaining > 0;

    public static WriteMessage<T> WriterOf<T>(Layout<T> layout)
        where T : class => (ref writer, message) =>
        {
            var fields = new Fields(writer);
            layout(ref fields, message);
            writer = fields._writer;
        };

    public static ReadMessage ReaderOf<T>(Layout<T> layout)
        where T : class => (ref reader) =>
        {
            var fields = new Fields(reader);
            var message = layout(ref fields, null);
            reader = fields._reader;
            return message;
        };

    /// <summary>Reads or writes a non-negative integer.</summary>
    public long Index(long? value) => Field(value ?? 0, (ref w, v) => w.Index(v), (ref r) => r.Index());

    /// <inheritdoc cref="Index" />
    public int Int(int? value) => Field(value ?? 0, (ref w, v) => w.Index(v), (ref r) => r.Int());

    public long Signed(long? value) => Field(value ?? 0, (ref w, v) => w.Signed(v), (ref r) => r.Signed());

    public int SignedInt(int? value) => Field(value ?? 0, (ref w, v) => w.Signed(v), (ref r) => r.SignedInt());

    public long? OptionalSigned(long? value) => Bool(value.HasValue) ? Signed(value) : null;

    public bool Bool(bool? value) => Field(value ?? false, (ref w, v) => w.Bool(v), (ref r) => r.Bool());

    public TimeSpan Time(TimeSpan? value) => TimeSpan.FromTicks(Signed(value?.Ticks));

    public TimeSpan? OptionalTime(TimeSpan? value) => Bool(value.HasValue) ? Time(value) : null;

    public string Text(string? value) => Field(value!, (ref w, v) => w.Text(v), (ref r) => r.Text());

    public string? OptionalText(string? value) => Bool(value is not null) ? Text(value) : null;

    public ReadOnlyMemory<byte> Bytes(ReadOnlyMemory<byte>? value) =>
        Field(value.GetValueOrDefault(), (ref w, v) => w.Bytes(v.Span), (ref r) => r.Bytes());

    public ImmutableArray<ulong> Types(ImmutableArray<ulong>? hashes) =>
        Field(hashes ?? [], (ref w, v) => w.Hashes(v), (ref r) => r.Hashes(Capabilities.MaxTypes, "types"));

    public ServerId Server(ServerId? value) => Field(value.GetValueOrDefault(), (ref w, v) => w.Server(v), (ref r) => r.Server());

    public GroupIdentity Group(GroupIdentity? value) =>
        Field(value.GetValueOrDefault(), (ref w, v) => w.Group(v), (ref r) => r.Group());

    public JournalIdentity Journal(JournalIdentity? value) =>
        Field(value.GetValueOrDefault(), (ref w, v) => w.Journal(v), (ref r) => r.Journal());

    public uint Checksum(uint? value) => Field(value ?? 0, (ref w, v) => w.Index(v), SnapshotFormat.ReadChecksum);

    public RaftOutcome Outcome(RaftOutcome? value) => (RaftOutcome)Field(
        (byte)value.GetValueOrDefault(), (ref w, v) => w.Byte(v), (ref r) => r.Choice((byte)Raft.RaftOutcome.Unknown, "outcome"));

    public Configuration Configuration(Configuration? value) => Field(value!, ConfigurationCodec.Write, ConfigurationCodec.Read);

    private T Field<T>(T value, WriteMessage<T> write, ReadField<T> read)
    {
        if (_isReading)
        {
            return read(ref _reader);
        }

        write(ref _writer, value);
        return value;
    }
}
