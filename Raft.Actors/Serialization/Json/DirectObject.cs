using System.Linq.Expressions;
using System.Reflection;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Serialization.Json;

/// <summary>A property of a <see cref="DirectObject{T}"/>.</summary>
/// <param name="Info">The property.</param>
/// <param name="Label">The JSON before its value, such as <c>,"Name":</c>.</param>
/// <param name="Codec">The codec of its value.</param>
/// <param name="Parameter">The position of the constructor's parameter that sets it; null if its setter does.</param>
internal sealed record DirectProperty(PropertyInfo Info, byte[] Label, DirectCodec Codec, int? Parameter);

/// <summary>Converts an object with compiled code, which neither looks up names nor boxes values.</summary>
/// <param name="info">The type's contract.</param>
/// <param name="constructor">The constructor; null for a struct's default.</param>
/// <param name="properties">The properties, in the contract's order.</param>
internal sealed class DirectObject<T>(JsonTypeInfo info, ConstructorInfo? constructor, DirectProperty[] properties)
    : DirectCodec<T>
{
    private readonly bool _hasIdentity = ValueModel.Of(typeof(T)).HasIdentity;

    private readonly Func<object, object?> _findStatedDefaults =
        info.Properties.Single(static property => property.Name == JsonDefaults.PropertyName).Get!;

    private delegate T Reader(ref DirectReader reader);

    private delegate void Writer(ref DirectWriter writer, T value);

    private Reader ReadProperties => field ??= CompileReader();

    private Writer WriteProperties => field ??= CompileWriter();

    public override T Read(ref DirectReader reader)
    {
        var value = ReadProperties(ref reader);
        reader.Expect("}"u8);
        return value;
    }

    public override void Write(ref DirectWriter writer, T value)
    {
        if (value?.GetType() != typeof(T))
        {
            writer.Decline();
            return;
        }

        if (_hasIdentity)
        {
            writer.RequireUnshared(value);
        }

        WriteProperties(ref writer, value);
        writer.Append("}"u8);
        if (!writer.IsDeclined && NeedsContract(value))
        {
            writer.Decline();
        }
    }

    private static UnaryExpression LabelOf(DirectProperty property) =>
        Expression.Convert(Expression.Constant(property.Label), typeof(ReadOnlySpan<byte>));

    private static MethodCallExpression Call(Expression target, string method, params Expression[] arguments) =>
        Expression.Call(target, target.Type.GetMethod(method)!, arguments);

    private bool NeedsContract(object value)
    {
        try
        {
            return _findStatedDefaults(value) is not null;
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            // The application's constructor or Equals has failed. The contract meets the same error, and reports it.
            return true;
        }
    }

    private Reader CompileReader()
    {
        var reader = Expression.Parameter(typeof(DirectReader).MakeByRefType());
        var values = properties.ToDictionary(
            static property => property, static property => Expression.Variable(property.Info.PropertyType));
        var steps = new List<Expression>();
        foreach (var property in properties)
        {
            steps.Add(Call(reader, nameof(DirectReader.Expect), LabelOf(property)));
            steps.Add(Expression.Assign(values[property], Call(Expression.Constant(property.Codec), nameof(Read), reader)));
        }

        var passed = properties.Where(static property => property.Parameter is not null)
            .OrderBy(static property => property.Parameter);
        var arguments = passed.Select(property => values[property]);
        var creation = constructor is null ? Expression.New(typeof(T)) : Expression.New(constructor, arguments);
        var assignments = properties.Except(passed).Select(property => Expression.Bind(property.Info, values[property]));

        // Once the JSON is declined, the values are zeros, which the application's constructor must not see.
        var isDeclined = Expression.Property(reader, nameof(DirectReader.IsDeclined));
        steps.Add(Expression.Condition(isDeclined, Expression.Default(typeof(T)), Expression.MemberInit(creation, assignments)));
        return Expression.Lambda<Reader>(Expression.Block(values.Values, steps), reader).Compile();
    }

    private Writer CompileWriter()
    {
        var writer = Expression.Parameter(typeof(DirectWriter).MakeByRefType());
        var value = Expression.Parameter(typeof(T));
        var steps = new List<Expression>();
        foreach (var property in properties)
        {
            var read = Expression.Property(value, property.Info);
            steps.Add(Call(writer, nameof(DirectWriter.Append), LabelOf(property)));
            steps.Add(Call(Expression.Constant(property.Codec), nameof(Write), writer, read));
        }

        return Expression.Lambda<Writer>(Expression.Block(steps), writer, value).Compile();
    }
}
