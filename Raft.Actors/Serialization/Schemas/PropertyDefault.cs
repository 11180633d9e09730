using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Raft.Actors.Serialization.Json;

namespace Raft.Actors.Serialization.Schemas;

/// <summary>
/// The value that this release gives a property in an object that was stored without it. It is evaluated once, and the first
/// leader stores it (<c>StoredDefaults</c>). Thread-safe.
/// </summary>
internal sealed class PropertyDefault
{
    /// <summary>Stands for a default that differs between objects, such as a new ID.</summary>
    public const string Varying = "(varying)";

    private static readonly Type[] Times = [typeof(DateTime), typeof(DateTimeOffset), typeof(DateOnly), typeof(TimeOnly)];

    private readonly JsonTypeInfo _owner;
    private readonly JsonPropertyInfo _property;
    private readonly string _sample;

    public PropertyDefault(JsonTypeInfo owner, JsonPropertyInfo property)
    {
        _owner = owner;
        _property = property;
        _sample = CreateSample().ToJsonString();

        // The clock does not go back, so if the outer evaluations agree, only the other arguments can change the middle one.
        var first = Evaluate();
        var withoutArguments = TryRead("{}") ?? first;
        var isTicking = Evaluate() != first;
        var isTime = Times.Contains(Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType);
        var isVarying = isTicking ? !isTime : withoutArguments != first;
        Json = isVarying ? Varying : first ?? string.Empty;
    }

    /// <summary>The value; <see cref="Varying"/>; or empty if the application's code rejects every attempt to get one.</summary>
    public string Json { get; }

    /// <summary>Whether deserializing yields <see cref="Json"/> by itself, today and later.</summary>
    public bool IsConstant => _owner.CreateObject is null ? _property.AssociatedParameter is not null : IsImplicit(Json);

    /// <summary>Returns whether a stored object that lacks the property would get another value than all others do.</summary>
    public bool DependsOn(JsonObject stored)
    {
        if (Json == Varying || IsConstant || _owner.CreateObject is not null)
        {
            return Json == Varying;
        }

        var before = Evaluate();
        if (TryRead(stored.ToJsonString()) is not { } own)
        {
            return false;
        }

        // Where no default could be stored, only a property without an initializer keeps its value.
        return before is null ? !IsImplicit(own) : own != before && Evaluate() == before;
    }

    private static bool IsImplicit(string json) => JsonDefaults.IsImplicitDefault(Encoding.UTF8.GetBytes(json));

    private string? Evaluate() => TryRead(_sample) ?? TryRead("{}") ?? TrySerialize(FindDeclared);

    /// <summary>Finds the default although the constructor rejects all samples.</summary>
    private object? FindDeclared()
    {
        var zero = JsonDefaults.ZeroOf(_property.PropertyType);
        if (_property.AssociatedParameter is { } parameter)
        {
            return MissingProperties.Replace(_property, (parameter.HasDefaultValue ? parameter.DefaultValue : null) ?? zero);
        }

        var initial = _property.Get!(DeclaredComparers.Construct(_owner));
        return RuntimeHelpers.Equals(initial, zero)
            ? throw new InvalidOperationException("the constructor may have failed before it has assigned the property")
            : initial;
    }

    private string? TryRead(string stored) => TrySerialize(() => _property.Get!(JsonSerializer.Deserialize(stored, _owner)!));

    private string? TrySerialize(Func<object?> read)
    {
        try
        {
            return JsonSerializer.Serialize(read(), JsonDefaults.ContractOf(_property));
        }
        catch (Exception rejected) when (rejected is not OutOfMemoryException)
        {
            // The application's constructor rejects the sample, or its converter a zeroed struct. The caller has a fallback.
            return null;
        }
    }

    /// <summary>An initializer may compute from the constructor's other arguments, and zeros would hide that.</summary>
    private JsonObject CreateSample()
    {
        var sample = new JsonObject();
        foreach (var other in _owner.Properties.Where(other => other != _property && other.AssociatedParameter is not null))
        {
            var type = Nullable.GetUnderlyingType(other.PropertyType) ?? other.PropertyType;
            if (type == typeof(string))
            {
                sample[other.Name] = "Sample";
            }
            else if (!type.IsEnum && Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.Decimal)
            {
                sample[other.Name] = 100;
            }
        }

        return sample;
    }
}
