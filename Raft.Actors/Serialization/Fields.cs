namespace Raft.Actors.Serialization;

/// <summary>
/// Names the fields of a message once, in the order of their bytes: <c>new(f.Index(m?.Index), f.Text(m?.Reason))</c>.
/// </summary>
/// <param name="fields">Writes or reads each field.</param>
/// <param name="message">The message to write; null while one is read.</param>
/// <returns>The message that was read. After writing it is a copy that nobody needs.</returns>
internal delegate T Layout<T>(ref Fields fields, T? message)
    where T : class;

/// <summary>
/// Runs a <see cref="Layout{T}"/> in either direction. Each method reads a field, or writes the value that it is given and hands
/// it back. So the reader and the writer of a message cannot disagree.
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

    /// <summary>A number that is never negative.</summary>
    public long Index(long? value) => Field(value ?? 0, (ref w, v) => w.Index(v), (ref r) => r.Index());

    /// <inheritdoc cref="Index" />
    public int Int(int? value) => Field(value ?? 0, (ref w, v) => w.Index(v), (ref r) => r.Int());

    public long Signed(long? value) => Field(value ?? 0, (ref w, v) => w.Signed(v), (ref r) => r.Signed());

    public int SignedInt(int? value) => Field(value ?? 0, (ref w, v) => w.Signed(v), (ref r) => r.SignedInt());

    public long? OptionalSigned(long? value) => Bool(value.HasValue) ? Signed(value) : null;

    public bool Bool(bool? value) => Field(value ?? false, (ref w, v) => w.Bool(v), (ref r) => r.Bool());

    /// <summary>A flag as the last field, which takes no byte unless it is set. Make it a Bool before you append more.</summary>
    public bool LastFlag(bool? value) => (_isReading ? _reader.Remaining > 0 : value is true) && Bool(value);

    public TimeSpan Time(TimeSpan? value) => TimeSpan.FromTicks(Signed(value?.Ticks));

    public TimeSpan? OptionalTime(TimeSpan? value) => Bool(value.HasValue) ? Time(value) : null;

    public string Text(string? value) => Field(value!, (ref w, v) => w.Text(v), (ref r) => r.Text());

    public string? OptionalText(string? value) => Bool(value is not null) ? Text(value) : null;

    public ReadOnlyMemory<byte> Bytes(ReadOnlyMemory<byte>? value) =>
        Field(value.GetValueOrDefault(), (ref w, v) => w.Bytes(v.Span), (ref r) => r.Bytes());

    public ServerId Server(ServerId? value) => Field(value.GetValueOrDefault(), (ref w, v) => w.Server(v), (ref r) => r.Server());

    public Outcome Outcome(Outcome? value) => (Outcome)Field(
        (byte)value.GetValueOrDefault(), (ref w, v) => w.Byte(v), (ref r) => r.Choice((byte)Protocol.Outcome.Unknown, "outcome"));

    public Configuration Configuration(Configuration? value) => Field(value!, ConfigurationCodec.Write, ConfigurationCodec.Read);

    public SnapshotDescriptor Snapshot(SnapshotDescriptor? value) =>
        Field(value!, SnapshotFormat.Write, SnapshotFormat.ReadDescriptor);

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
